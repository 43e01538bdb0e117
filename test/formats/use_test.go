package formats

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// restore gives today's server a fixture's data. It returns the workspace volume, if the fixture has one.
func restore(t *testing.T, f *fixture) (w *world, volume framework.Volume) {
	w = newWorld(t, f.name)
	var newUIDs []string
	for _, object := range f.Host {
		recorded := object.GetUID()
		object.SetUID("")
		w.CreateUntilEnd(t, &object)
		newUIDs = append(newUIDs, string(recorded), string(object.GetUID()))
	}
	if len(f.Volume) > 0 {
		var err error
		volume, err = w.VolumeOf(t.Context(), framework.MakeWorkspace(w.namespace))
		require.NoError(t, err)
		writeVolume(t, volume.Root, f.Volume)
	}
	etcd, err := w.Etcd()
	require.NoError(t, err)
	defer func() { _ = etcd.Close() }()
	// The values change in two ways only. Kubernetes would collect what has an unknown owner, and the server what was not used for years.
	owners, age := strings.NewReplacer(newUIDs...), time.Since(f.RecordedAt).Round(time.Second)
	w.whileStopped(func() {
		for key, value := range f.etcd {
			_, err := etcd.Put(t.Context(), w.etcdPrefix()+key, owners.Replace(string(later(t, value, age))))
			require.NoError(t, err)
		}
	})
	return w, volume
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
		require.NoError(t, errors.Join(os.Chown(path, framework.SandboxUser, framework.SandboxUser), os.Chmod(path, fs.FileMode(mode)),
			os.Chtimes(path, entry.Modified, entry.Modified)))
	}
}

// storedClaim is the claim that a handle had when the fixture was written.
func storedClaim(t *testing.T, f *fixture, handle string) v1alpha1.SandboxClaim {
	for _, claim := range stored[v1alpha1.SandboxClaim](t, f, "sandboxclaims") {
		if claim.Spec.Handle == handle {
			return claim
		}
	}
	t.Fatalf("%s has no claim of the handle %q", f.name, handle)
	return v1alpha1.SandboxClaim{}
}

// acceptsUpdates shows that today's validation refuses no stored value that stays as it is.
func (w *world) acceptsUpdates(resources string) {
	w.t.Helper()
	for resource := range strings.FieldsSeq(resources) {
		assert.Contains(w.t, w.kubectl("annotate", resource+"."+v1alpha1.GroupName, "--all", "example.com/opened=yes"), "annotated", resource)
	}
}

func TestFormat1_AHandleFindsItsClaim_AndAnEventNamesWhatWasLeft(t *testing.T) {
	f := open(t, "format-1")
	old := storedClaim(t, f, handle)
	w, _ := restore(t, f)

	claim := w.acquire(handle)
	assert.Equal(t, old.UID, claim.UID)
	assert.Equal(t, old.Spec, claim.Spec)
	assert.Equal(t, v1alpha1.ReasonSandboxReplaced, claim.Status.LastDisruption.Reason)
	byHand := w.Claim(t, w.namespace, "by-hand", func(c *v1alpha1.SandboxClaim) bool { return framework.Bound(c) && c.Status.SandboxUID != "" })
	assert.ElementsMatch(t, []string{claim.Name, byHand.Name}, strings.Fields(w.kubectl("get", "sbclaim", "--output=jsonpath={.items[*].metadata.name}")))

	for now, left := range map[string]string{claim.Name: old.Status.SandboxName, byHand.Name: "by-hand-sandbox"} {
		framework.Eventually(t, framework.NoticeTimeout, "an Event names "+left, func(ctx context.Context) (string, error) {
			return w.Kubectl(ctx, "events", "--namespace", w.namespace, "--for", "sandboxclaims.sandbox.omnia/"+now)
		}, func(events string) bool { return strings.Contains(events, "deployment/"+left) })
	}
	w.acceptsUpdates("clustersandboxclasses sandboxclasses sandboxclaims")
}

// resumed returns a handle's claim once its pod is one of this cluster, and not the one of the record.
func (w *world) resumed(f *fixture, handle string) *v1alpha1.SandboxClaim {
	w.t.Helper()
	old := storedClaim(w.t, f, handle)
	w.Claim(w.t, w.namespace, old.Name, func(c *v1alpha1.SandboxClaim) bool { return framework.Bound(c) && c.Status.LastDisruption != nil })
	claim := w.acquire(handle)
	assert.Equal(w.t, old.UID, claim.UID)
	assert.Equal(w.t, old.Status.VolumeSubPath, claim.Status.VolumeSubPath)
	return claim
}

func TestFormat2_ClaimsFilesVersionsAndSessions_AreUsable(t *testing.T) {
	f, ctx := open(t, "format-2"), t.Context()
	w, volume := restore(t, f)
	inProject := func() map[string]string {
		files, err := volume.Read(project)
		require.NoError(t, err)
		return files
	}
	w.acceptsUpdates("agentrevocations agents agentsessions clustersandboxclasses connections connectionsessions projectversions " +
		"sandboxclaims sandboxclasses sandboxes sandboxpools sovereigntypolicies trusttiers workspacedirectories")
	require.NoError(t, w.SetSuspend(ctx, w.namespace, "task", false))

	assert.Equal(t, "remembered", w.run(w.resumed(f, "notes/default"), "cat note"))

	claim := w.resumed(f, handle)
	preview, err := w.Caller(w.namespace).Sync(ctx, claim.Name, v1alpha1.PromotionOptions{Preview: true})
	require.NoError(t, err)
	assert.Equal(t, []v1alpha1.ProjectChange{{Path: "draft", Action: "Added"}}, preview.Changes, "the manifest knows what was promoted")

	require.Equal(t, map[string]string{"index": "promoted", "new": "added"}, inProject())
	_, err = w.Caller(w.namespace).Undo(ctx, stored[v1alpha1.ProjectVersion](t, f, "projectversions")[0].Name, v1alpha1.PromotionOptions{})
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"index": "original", "gone": "removed by the promotion"}, inProject())

	browser, err := w.Sandbox.SandboxV1alpha1().Sandboxes(w.namespace).Get(ctx, w.acquire("browser/default").Status.SandboxName, metav1.GetOptions{})
	require.NoError(t, err)
	signedIn := stored[v1alpha1.ConnectionSession](t, f, "connectionsessions")[0]
	assert.Equal(t, signedIn.Spec.ClaimUID, browser.Spec.Egress.Sessions[0].ClaimUID, "a new browser starts with the sealed session")

	w.Session(t, w.namespace, "task", framework.Running)
}
