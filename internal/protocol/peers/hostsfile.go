package peers

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// marker ends the lines that WriteHosts owns. The evaluation providers read them too (_evaluations/shell.py).
const marker = " # member of the group"

// WriteHosts replaces the entries of members, and keeps what the kubelet and the sandbox's commands have written. Each
// name has its own line, because some resolvers ignore the end of a long one.
func WriteHosts(name string, roster Roster) error {
	old, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	var next []byte
	for line := range strings.Lines(string(old)) {
		if line = strings.TrimSuffix(line, "\n"); !strings.HasSuffix(line, marker) {
			next = fmt.Appendln(next, line)
		}
	}
	for _, entry := range roster.Entries() {
		for _, host := range entry.Names {
			next = fmt.Appendln(next, entry.Address, host+marker)
		}
	}

	// The file is a mount, so it cannot be renamed. A reader must never find it empty, or with the rest of an old line.
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	padding := strings.Repeat("\n", max(len(old)-len(next), 0))
	_, err = file.WriteString(string(next) + padding)
	return errors.Join(err, file.Truncate(int64(len(next))), file.Close())
}
