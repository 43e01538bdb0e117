package formats

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// restore starts today's server on the data of all fixtures, each in its own namespace. It returns the time before
// which the data were written.
func restore(t *testing.T, all []*fixture) (*world, time.Time) {
	var namespaces []string
	for _, f := range all {
		namespaces = append(namespaces, f.name)
	}
	server := newServer(t, namespaces...)
	values, now := map[string]string{}, time.Now()
	for _, f := range all {
		// Only IDs and times change. Kubernetes would collect what has an unknown owner, and the server what was not
		// used for years. A snapshot fits only its own image, whose digest depends on the machine that builds it.
		ids := server.in(t, f.name).restoreSurroundings(f)
		age := now.Sub(f.RecordedAt).Truncate(time.Second)
		for key, value := range f.etcd {
			if earlier, taken := values[key]; taken {
				// A cluster has one SovereigntyPolicy, so the newest fixture's stands in for the others.
				require.Equal(t, specOf(t, []byte(earlier)), specOf(t, value), "fixtures must agree on %s", key)
			}
			values[key] = ids.Replace(string(later(t, value, age)))
		}
	}
	server.restartWith(values)
	return server, now
}

func specOf(t *testing.T, value []byte) map[string]any {
	spec := leaves(t, value)
	maps.DeleteFunc(spec, func(path string, _ any) bool { return !strings.HasPrefix(path, ".spec.") })
	return spec
}

// restoreSurroundings creates a fixture's host objects and files. It returns what replaces their recorded IDs.
func (w *world) restoreSurroundings(f *fixture) *strings.Replacer {
	var newIDs []string
	for _, object := range f.Host {
		recorded := object.GetUID()
		object.SetUID("")
		w.CreateUntilEnd(w.t, &object)
		newIDs = append(newIDs, string(recorded), string(object.GetUID()))
	}
	if len(f.Volume) > 0 {
		writeVolume(w.t, w.volume().Root, f.Volume)
	}
	if _, found := f.etcd["sandboxclasses/"+f.name+"/"+withVolume]; found {
		w.offerDataVolume()
		w.offerGPUs()
	}
	if snapshots := stored[v1alpha1.SandboxSnapshot](w.t, f, "sandboxsnapshots"); len(snapshots) > 0 {
		archives := os.DirFS(filepath.Join("testdata", f.name, "archives"))
		require.NoError(w.t, os.CopyFS(filepath.Join(w.archives, f.name), archives))
		taken := slices.IndexFunc(snapshots, func(s v1alpha1.SandboxSnapshot) bool { return s.Status.ImageID != "" })
		newIDs = append(newIDs, snapshots[taken].Status.ImageID, w.sampleImageID())
	}
	return strings.NewReplacer(newIDs...)
}

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d`)

// later moves all times in a value.
func later(t *testing.T, value []byte, by time.Duration) []byte {
	const layout = "2006-01-02T15:04:05"
	return timestamp.ReplaceAllFunc(value, func(text []byte) []byte {
		at, err := time.Parse(layout, string(text))
		require.NoError(t, err)
		return at.Add(by).AppendFormat(nil, layout)
	})
}

func writeVolume(t *testing.T, root string, entries []volumeEntry) {
	for _, entry := range entries {
		path := filepath.Join(root, entry.Path)
		mode, err := strconv.ParseUint(entry.Mode, 8, 32)
		require.NoError(t, err)
		if entry.Folder {
			require.NoError(t, os.MkdirAll(path, 0o700))
		} else {
			require.NoError(t, os.WriteFile(path, []byte(entry.Text), 0o600))
		}
		require.NoError(t, errors.Join(os.Chown(path, framework.SandboxUser, framework.SandboxUser),
			os.Chmod(path, fs.FileMode(mode)), os.Chtimes(path, entry.Modified, entry.Modified)))
	}
}
