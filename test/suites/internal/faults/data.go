package faults

import (
	"fmt"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	// Checksum prints one line for the names and the contents of all files in /data.
	Checksum = "cd /data && { ls; cat *; } | md5sum"
	// DataFileBytes is the size of each of those files. Small files take longer to archive and to unpack than a large one.
	DataFileBytes = 16 << 10
)

// WritesData replaces /data.
func WritesData(p actor.Person, claim string, mebibytes int) {
	p.T.Helper()
	const write = "rm -rf /data; mkdir /data; for n in $(seq %d); do head -c %d /dev/urandom >/data/$n; done"
	p.RunsIn(claim, fmt.Sprintf(write, mebibytes<<20/DataFileBytes, DataFileBytes))
}

// StartsTicking starts a process, and SeesTicking waits until that has run again.
func StartsTicking(p actor.Person, claim string) {
	p.T.Helper()
	p.RunsIn(claim, "setsid sh -c 'while true; do touch /dev/shm/tick; sleep 0.5; done' </dev/null >/dev/null 2>&1 &")
}

func SeesTicking(p actor.Person, claim string) {
	p.T.Helper()
	p.RunsIn(claim, "rm -f /dev/shm/tick; timeout 90 sh -c 'until [ -e /dev/shm/tick ]; do sleep 0.1; done'")
}
