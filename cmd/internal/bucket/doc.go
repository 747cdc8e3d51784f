// Package bucket opens object storage: S3, Google Cloud Storage, Azure, or a folder. In each of
// them, an object exists completely and durably, or not at all.
package bucket
