# MiniTrue among the programs that it works with:
#
#   MINITRUE_PASSWORD=secret docker compose -f docker/compose.demo.yaml up --build
#
#   sensors ──MQTT──▶ mosquitto ──MQTT──▶ minitrue ◀──PromQL── grafana  http://localhost:3000
#                       prometheus ──remote_write──▶   ──remote_read──▶ prometheus  http://localhost:9090
#
# Every port is open to this machine only. The node wants the user admin with that password.

name: minitrue-demo

services:
  minitrue:
    build:
      context: ..
      dockerfile: docker/Dockerfile
    image: minitrue
    command:
      - --listen=0.0.0.0
      - --port=8080
      - --tcp-port=9000
      - --node-id=minitrue
      - --data-dir=/data
      - --broker=tcp://mosquitto:1883
    environment:
      MINITRUE_PASSWORD: ${MINITRUE_PASSWORD:?choose a password for the node}
    ports:
      - 127.0.0.1:8080:8080
    volumes:
      - minitrue:/data
    depends_on:
      - mosquitto
    restart: unless-stopped
    stop_grace_period: 1m

  mosquitto:
    image: eclipse-mosquitto:2
    ports:
      - 127.0.0.1:1883:1883
    volumes:
      - ./mosquitto.conf:/mosquitto/config/mosquitto.conf:ro
      - mosquitto:/mosquitto/data
    restart: unless-stopped

  sensors:
    image: minitrue
    entrypoint: [/usr/bin/minitruectl]
    command:
      - simulate
      - --broker=tcp://mosquitto:1883
      - --qos=1
    healthcheck:
      disable: true
    depends_on:
      minitrue:
        condition: service_healthy
    restart: unless-stopped

  prometheus:
    image: prom/prometheus:v3.5.0@sha256:63805ebb8d2b3920190daf1cb14a60871b16fd38bed42b857a3182bc621f4996
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=2h
    ports:
      - 127.0.0.1:9090:9090
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - prometheus:/prometheus
    secrets:
      - password
    depends_on:
      minitrue:
        condition: service_healthy
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.0.0@sha256:263cbefd5d9b179893c47c415daab4da5c1f3d6770154741eca4f45c81119884
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/home.json
      MINITRUE_PASSWORD: ${MINITRUE_PASSWORD} # for provisioning/datasources
    ports:
      - 127.0.0.1:3000:3000
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana/dashboards:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    depends_on:
      minitrue:
        condition: service_healthy
    restart: unless-stopped

secrets:
  password:
    environment: MINITRUE_PASSWORD

volumes:
  minitrue:
  mosquitto:
  prometheus:
  grafana:
