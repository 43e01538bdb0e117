package cleaning

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// ipcObject is a System V message queue, semaphore set or shared memory segment.
type ipcObject struct {
	kind    string
	id      int
	creator int
}

// listIPC reads the tables of proc_sysvipc(5).
func listIPC() ([]ipcObject, error) {
	var objects []ipcObject
	for kind, creatorColumn := range map[string]int{"msg": 9, "sem": 6, "shm": 9} {
		rows, err := readTable("/proc/sysvipc/"+kind, creatorColumn+1)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			object := ipcObject{kind: kind}
			if _, err := fmt.Sscan(row[1]+" "+row[creatorColumn], &object.id, &object.creator); err != nil {
				return nil, err
			}
			objects = append(objects, object)
		}
	}
	return objects, nil
}

func removeIPC() error {
	objects, err := listIPC()
	if err != nil {
		return err
	}
	for _, object := range objects {
		if err := object.removeAsCreator(); err != nil {
			return fmt.Errorf("removing a System V IPC object: %w", err)
		}
	}
	if left, err := listIPC(); err != nil || len(left) > 0 {
		return errors.New("a System V IPC object is still in use")
	}
	return nil
}

// removeAsCreator changes the user, because even full root lacks the capability to remove the objects of others.
func (o ipcObject) removeAsCreator() error {
	if o.creator != os.Geteuid() {
		restore, err := (&users.User{UID: uint32(o.creator)}).TryAssume()
		if err != nil {
			return err
		}
		defer restore()
	}
	return o.remove()
}

// readTable returns the rows of a file in /proc without its heading. Each has at least this many columns.
func readTable(file string, columns int) (rows [][]string, _ error) {
	text, err := os.ReadFile(file)
	_, body, _ := strings.Cut(string(text), "\n")
	for line := range strings.Lines(body) {
		row := strings.Fields(line)
		if len(row) < columns {
			return nil, fmt.Errorf("%s has an unknown format", file)
		}
		rows = append(rows, row)
	}
	return rows, err
}
