// Package faults breaks the snapshot store and its transfers, and checks what became of the data.
package faults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const snapshotLimitsOverlay = "test/suites/testdata/snapshotlimits"

func InstallWithSnapshotLimits(t *testing.T) actor.Evaluator {
	p := actor.InstallWithPlugin(t, snapshotLimitsOverlay)
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	return actor.Evaluator{Person: p, Registry: p.RunsRegistry("")}
}

func SeesAnEmptyStore(p actor.Person) {
	p.T.Helper()
	p.Sees("No resources found", "kubectl get sbsnap --all-namespaces")
	left, err := os.ReadDir(p.StoreFolder())
	require.NoError(p.T, err)
	assert.Empty(p.T, left)
}

func StopsTheStore(p actor.Person) (start func()) {
	p.T.Helper()
	const scale = "kubectl scale -n sandbox-system " + framework.SnapshotStoreWorkload + " --replicas="
	store := p.PodOfProgram(snapshotapi.StoreName)
	p.Does(scale+"0; kubectl wait -n sandbox-system --for=delete pod/$1 --timeout=2m", store.Name)
	return func() { p.Does(scale + "1; " + actor.AwaitStore) }
}

// DamagesTheArchive flips one bit of the namespace's only archive, and returns its path and its earlier content.
func DamagesTheArchive(p actor.Person) (archive string, intact []byte) {
	p.T.Helper()
	_, archives := StoredFiles(p.StoreFolder(), p.NS)
	require.Len(p.T, archives, 1)
	intact, err := os.ReadFile(archives[0])
	require.NoError(p.T, err)
	changed := slices.Clone(intact)
	changed[len(changed)/2] ^= 1
	require.NoError(p.T, os.WriteFile(archives[0], changed, 0o600))
	return archives[0], intact
}

// StoredFiles returns the paths of a store's unfinished archives, and of the finished ones of a namespace.
func StoredFiles(folder, namespace string) (unfinished, finished []string) {
	// Only a malformed pattern is an error.
	unfinished, _ = filepath.Glob(filepath.Join(folder, ".partial-*"))
	finished, _ = filepath.Glob(filepath.Join(folder, namespace, "*"))
	return unfinished, finished
}

// SeesArchives waits until the store has this many archives of the namespace, and no unfinished one.
func SeesArchives(p actor.Person, folder string, count int) {
	p.T.Helper()
	read := func(context.Context) ([2][]string, error) {
		unfinished, finished := StoredFiles(folder, p.NS)
		return [2][]string{unfinished, finished}, nil
	}
	framework.Eventually(p.T, framework.GoneTimeout, fmt.Sprintf("the store has %d archives", count), read,
		func(files [2][]string) bool { return len(files[0]) == 0 && len(files[1]) == count })
}
