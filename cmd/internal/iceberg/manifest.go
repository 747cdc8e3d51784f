package iceberg

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"regexp"
	"strconv"
	"time"

	"github.com/linkedin/goavro/v2"

	"github.com/minitrue/minitrue/chunk/series"
)

// fixed has the fields of the metadata that never change.
//
//go:embed table.json
var fixed []byte

// The required fields of manifests and manifest lists. Their ids are from Iceberg's specification.
const (
	manifestSchema = `{"type": "record", "name": "manifest_entry", "fields": [
		{"field-id": 0, "name": "status", "type": "int"},
		{"field-id": 1, "name": "snapshot_id", "type": ["null", "long"]},
		{"field-id": 3, "name": "sequence_number", "type": ["null", "long"]},
		{"field-id": 4, "name": "file_sequence_number", "type": ["null", "long"]},
		{"field-id": 2, "name": "data_file", "type": {"type": "record", "name": "r2", "fields": [
			{"field-id": 134, "name": "content", "type": "int"},
			{"field-id": 100, "name": "file_path", "type": "string"},
			{"field-id": 101, "name": "file_format", "type": "string"},
			{"field-id": 102, "name": "partition", "type": {"type": "record", "name": "r102", "fields": [
				{"field-id": 1000, "name": "day", "type": {"type": "int", "logicalType": "date"}}]}},
			{"field-id": 103, "name": "record_count", "type": "long"},
			{"field-id": 104, "name": "file_size_in_bytes", "type": "long"}]}}]}`
	listSchema = `{"type": "record", "name": "manifest_file", "fields": [
		{"field-id": 500, "name": "manifest_path", "type": "string"},
		{"field-id": 501, "name": "manifest_length", "type": "long"},
		{"field-id": 502, "name": "partition_spec_id", "type": "int"},
		{"field-id": 517, "name": "content", "type": "int"},
		{"field-id": 515, "name": "sequence_number", "type": "long"},
		{"field-id": 516, "name": "min_sequence_number", "type": "long"},
		{"field-id": 503, "name": "added_snapshot_id", "type": "long"},
		{"field-id": 504, "name": "added_files_count", "type": "int"},
		{"field-id": 505, "name": "existing_files_count", "type": "int"},
		{"field-id": 506, "name": "deleted_files_count", "type": "int"},
		{"field-id": 512, "name": "added_rows_count", "type": "long"},
		{"field-id": 513, "name": "existing_rows_count", "type": "long"},
		{"field-id": 514, "name": "deleted_rows_count", "type": "long"}]}`
)

type object = map[string]any

// dataFile is an entry of a manifest.
type dataFile struct {
	name             string // in the bucket
	day, rows, bytes int64
	version          int64 // that added it; it is also the id and the sequence number of the snapshot
}

var dataName = regexp.MustCompile(`data/[\d-]+/([0-9a-f]{16})([0-9a-f]{16})-\w{26}\.parquet$`)

// digest returns the digest of the file's day.
func (f dataFile) digest() (d series.Digest) {
	parts := dataName.FindStringSubmatch(f.name)
	d.Hi, _ = strconv.ParseUint(parts[1], 16, 64)
	d.Lo, _ = strconv.ParseUint(parts[2], 16, 64)
	return d
}

// encodeManifest returns the manifest of a version, and its manifest list. uri is that of the
// table, and name that of the manifest.
func encodeManifest(uri, name string, version int64, files []dataFile) (manifest, list []byte, err error) {
	const existing, added = 0, 1
	var entries []any
	var count, rows [2]int64
	oldest := version
	for _, f := range files {
		status, since := existing, goavro.Union("long", f.version)
		if f.version == version {
			status = added
		}
		count[status], rows[status], oldest = count[status]+1, rows[status]+f.rows, min(oldest, f.version)
		entries = append(entries, object{"status": status, "snapshot_id": since, "sequence_number": since, "file_sequence_number": since,
			"data_file": object{
				"content": 0, "file_path": uri + "/" + f.name, "file_format": "PARQUET",
				"partition": object{"day": int32(f.day)}, "record_count": f.rows, "file_size_in_bytes": f.bytes,
			}})
	}
	if manifest, err = encodeAvro(manifestSchema, entries...); err != nil {
		return nil, nil, err
	}
	list, err = encodeAvro(listSchema, object{
		"manifest_path": uri + "/" + name, "manifest_length": len(manifest), "partition_spec_id": 0, "content": 0,
		"sequence_number": version, "min_sequence_number": oldest, "added_snapshot_id": version,
		"added_files_count": count[added], "existing_files_count": count[existing], "deleted_files_count": 0,
		"added_rows_count": rows[added], "existing_rows_count": rows[existing], "deleted_rows_count": 0,
	})
	return manifest, list, err
}

func encodeAvro(schema string, records ...any) ([]byte, error) {
	var table struct {
		Schemas [1]json.RawMessage
		Specs   [1]struct{ Fields json.RawMessage } `json:"partition-specs"`
	}
	if err := json.Unmarshal(fixed, &table); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w, err := goavro.NewOCFWriter(goavro.OCFConfig{W: &out, Schema: schema, CompressionName: "deflate", MetaData: map[string][]byte{
		"format-version": []byte("2"), "content": []byte("data"), "schema-id": []byte("0"), "schema": table.Schemas[0],
		"partition-spec-id": []byte("0"), "partition-spec": table.Specs[0].Fields,
	}})
	if err == nil && len(records) > 0 {
		err = w.Append(records)
	}
	return out.Bytes(), err
}

// decodeManifest reads a manifest of encodeManifest.
func decodeManifest(raw []byte) (files []dataFile, err error) {
	r, err := goavro.NewOCFReader(bytes.NewReader(raw))
	if err != nil {
		return nil, err
	}
	for r.Scan() {
		entry, err := r.Read()
		if err != nil {
			return nil, err
		}
		f := dataFile{
			name: dataName.FindString(field[string](entry, "data_file", "file_path")), version: field[int64](entry, "snapshot_id", "long"),
			day:  field[time.Time](entry, "data_file", "partition", "day").UnixMilli() / dayMs,
			rows: field[int64](entry, "data_file", "record_count"), bytes: field[int64](entry, "data_file", "file_size_in_bytes"),
		}
		if f.name == "" {
			return nil, errForeign
		}
		files = append(files, f)
	}
	return files, r.Err()
}

// field returns the value at a path in a record, or zero.
func field[T any](record any, path ...string) T {
	for _, name := range path {
		inner, _ := record.(object)
		record = inner[name]
	}
	v, _ := record.(T)
	return v
}
