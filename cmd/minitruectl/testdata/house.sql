-- A house of 1,000 entities. The table size says how many states they have had.
-- 850 are sensors, 100 are doors, and 50 are thermostats. Each state of a thermostat has new attributes.
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
INSERT INTO states_meta SELECT i, iif(i <= 850, 'sensor.plug', iif(i <= 950, 'binary_sensor.door', 'climate.room')) || i FROM n;

INSERT INTO state_attributes SELECT metadata_id, 0, iif(metadata_id <= 850,
  json_object('state_class', 'measurement', 'unit_of_measurement', 'W', 'device_class', 'power', 'friendly_name', entity_id),
  json_object('device_class', 'door', 'friendly_name', entity_id)) FROM states_meta;

WITH RECURSIVE n(i, e) AS (SELECT 1, 1 UNION ALL SELECT i + 1, 1 + abs(random()) % 1000 FROM n WHERE i < (SELECT * FROM size))
INSERT INTO states (state_id, metadata_id, attributes_id, last_updated_ts, old_state_id, origin_idx, context_id_bin, state)
SELECT i, e, iif(e <= 950, e, 1000 + i), 1767225600 + i * 0.086413, i - 1, 0, randomblob(16),
  iif(i % 97 = 0, 'unavailable', iif(e <= 850, abs(random()) % 20000 / 10.0, iif(i % 2, 'off', iif(e <= 950, 'on', 'heat')))) FROM n;

INSERT INTO state_attributes SELECT attributes_id, 0, json_object('hvac_modes', json_array('heat', 'off'), 'min_temp', 7, 'max_temp', 35,
  'current_temperature', 18 + abs(random()) % 500 / 100.0, 'temperature', 21, 'friendly_name', 'Room', 'supported_features', 385)
FROM states WHERE attributes_id > 1000;

-- 100 of the sensors have one hourly statistic for every ten states of the house.
INSERT INTO statistics_meta SELECT metadata_id, entity_id, 'W' FROM states_meta LIMIT 100;
WITH RECURSIVE n(i) AS (SELECT (SELECT * FROM size) / 10 UNION ALL SELECT i - 1 FROM n WHERE i > 1)
INSERT INTO statistics (metadata_id, start_ts, mean, min, max) SELECT 1 + i % 100, 1767225600 - i / 100 * 3600, 100 + i % 977 / 7.0, i % 100, 300 + i % 991 FROM n;
