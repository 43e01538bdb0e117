package workspace

import (
	"cmp"
	"context"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

// A project is copied into a draft beside the manifests, and the finished copy takes the place of the empty directory. So prepare never
// removes a file from a directory that an agent can have seen.
//
// The pod that this one replaces may still be copying, and under gVisor or Kata a lock does not reach it. So each attempt has names of its own,
// and stops all others by taking away the names that they need to finish. Each name is a prefix and the attempt's ID, which was empty in
// earlier versions.
const (
	draftPartial   = "partial"   // the manifest while it is written. It is the attempt's first file
	draftFiles     = "files"     // the copy
	draftManifest  = "manifest"  // the whole manifest. Without draftFiles and draftDiscarded, it says that the files are in place
	draftDiscarded = "discarded" // the copy of an attempt that was stopped, until it is removed
	draftLock      = "lock"      // where it works, it lets an earlier attempt finish
)

func draftOf(name string) string { return "." + name }

// draft holds the attempts to copy a project into one directory.
type draft struct {
	dirfd.Dir
	manifests dirfd.Dir
	name      string // of the directory, and of its manifest
}

// settleAll ends all attempts except the one whose ID is given.
func (d draft) settleAll(ctx context.Context, except string) error {
	ids := map[string]bool{}
	err := d.Each(ctx, func(name string) error {
		for _, prefix := range []string{draftPartial, draftFiles, draftManifest, draftDiscarded} {
			if id, found := strings.CutPrefix(name, prefix); found && id != except {
				ids[id] = true
			}
		}
		return nil
	})
	for id := range ids {
		if err == nil {
			err = d.settle(ctx, id)
		}
	}
	return err
}

// settle discards a copy that has not reached its place, and installs the manifest of one that has. The attempt may still be running.
func (d draft) settle(ctx context.Context, id string) error {
	if err := d.Unlink(draftPartial + id); err != nil {
		return err
	}
	// This rename or the one that places the files succeeds, and never both.
	if err := d.Rename(draftFiles+id, d.Dir, draftDiscarded+id); faults.Ignore(err, unix.ENOENT) != nil {
		return err
	}
	if discarded, err := d.Has(draftDiscarded + id); err != nil {
		return err
	} else if !discarded {
		return faults.Ignore(d.Rename(draftManifest+id, d.manifests, d.name), unix.ENOENT)
	}
	if err := cmp.Or(d.Unlink(draftManifest+id), d.Unlink(textsFile+id)); err != nil {
		return err
	}
	// If the attempt still writes there, it removes the rest itself.
	return faults.Ignore(d.RemoveAll(ctx, draftDiscarded+id), unix.ENOENT, unix.ENOTEMPTY, unix.EEXIST)
}

// place moves an attempt's copy to the empty directory. It fails with ENOENT if the attempt was stopped.
func (d draft) place(id string, parent dirfd.Dir) error {
	err := d.Rename(draftFiles+id, parent, d.name)
	if err != nil && !faults.IsMissing(err) { // Some file systems do not let a rename replace an empty directory.
		if err := parent.Rmdir(d.name); err != nil {
			return faults.Ignore(err, unix.ENOTEMPTY, unix.EEXIST) // Somebody has begun to work in it.
		}
		err = d.Rename(draftFiles+id, parent, d.name)
	}
	if err != nil {
		return err
	}
	return parent.Flush(".")
}

// removeDraftManifests keeps a draft that is half removed from looking like one whose files are in place.
func removeDraftManifests(ctx context.Context, d dirfd.Dir) error {
	return d.Each(ctx, func(name string) error {
		if strings.HasPrefix(name, draftManifest) {
			return d.Unlink(name)
		}
		return nil
	})
}
