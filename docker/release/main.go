// Command release makes the images and the bill of materials of a release, without Docker. It reads
// the folders minitrue-VERSION-OS-ARCH in DIST. The same input gives the same bytes.
//
//	release DIST VERSION UNIX-TIME
//
// It is a module of its own, so that a build of the node does not download its libraries.
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// release is what is being made.
type release struct {
	prefix  string // of all its paths
	version string
	time    time.Time // of its commit
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 {
		return errors.New("want DIST VERSION UNIX-TIME: make release calls this program")
	}
	seconds, err := strconv.ParseInt(args[2], 10, 64)
	if err != nil {
		return err
	}
	r := release{filepath.Join(args[0], "minitrue-"+args[1]), args[1], time.Unix(seconds, 0).UTC()}
	return errors.Join(r.writeSBOM(), r.writeImages())
}
