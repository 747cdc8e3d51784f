// Package upgrade knows the format of a data folder, and converts older ones. The file format.json
// has the format and the last release that ran there. A folder without the file has format 0.
//
// Blocks, logs and hints have versions of their own. The format of the folder rises whenever one of
// them does. So an older release stops before it touches any file.
package upgrade
