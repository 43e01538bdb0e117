package install

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	serverPod      = framework.ServerName + "-0"
	restoreOverlay = "test/suites/install/testdata/restore"
)

// The steps are those of the operations page.
func TestEmbedded_RestoredFromABackup_ClaimsAreAsTheyWere_UninstallLeavesNothing(t *testing.T) {
	w := actor.Install(t, framework.LocalOverlay, nil)
	standing, ended := w.Acquire("standing"), w.Acquire("ended")
	pod := podOf(w, standing)
	backup := takeBackup(w)
	later := w.Acquire("later")
	endedPod, laterPod := podOf(w, ended), podOf(w, later)
	claims := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.NS)
	require.NoError(t, claims.Delete(t.Context(), ended.Name, metav1.DeleteOptions{}))
	sandboxGone(w, endedPod)

	require.NoError(t, w.Apply(t.Context(), restoreOverlay))
	send(w, backup)
	rolledOut(w)
	logs, err := w.Kubectl(t.Context(), "--namespace", framework.SystemNamespace, "logs", serverPod, "--container", "restore")
	require.NoError(t, err)
	assert.Regexp(t, `Restored \d+ keys into /var/lib/sandbox-apiserver/etcd`, logs)
	assert.Contains(t, logs, "Moved the earlier data to /var/lib/sandbox-apiserver/etcd/data.before-")
	require.NoError(t, w.Apply(t.Context(), framework.LocalOverlay))
	rolledOut(w)

	sandboxGone(w, laterPod)
	_, err = claims.Get(t.Context(), later.Name, metav1.GetOptions{})
	assert.True(t, apierrors.IsNotFound(err), "a claim of after the backup: %v", err)
	assert.Equal(t, standing.UID, w.Acquire("standing").UID)
	assert.Equal(t, pod.UID, podOf(w, standing).UID, "its sandbox was left alone")
	assert.Equal(t, ended.UID, w.Acquire("ended").UID, "a claim that was deleted since is back, and its sandbox with it")
	assert.NotEqual(t, later.UID, w.Acquire("later").UID, "whoever asks again has a sandbox again")
	for _, container := range w.Servers()[0].Spec.Containers {
		assert.NotContains(t, container.Args, "--accept-new-store", "it serves by itself from now on")
	}

	w.Uninstall()
	w.NothingLeft()
}

// takeBackup returns a snapshot of the server that serves, as it arrives outside the cluster.
func takeBackup(w *actor.World) []byte {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), framework.PodTimeout)
	defer cancel()
	var out, told bytes.Buffer
	command := w.KubectlCommand(ctx, "--namespace", framework.SystemNamespace, "exec", serverPod, "--container", "server", "--",
		"/sandbox-apiserver", "snapshot", "-")
	command.Stdout, command.Stderr = &out, &told
	require.NoError(w.T, command.Run(), told.String())
	require.Contains(w.T, told.String(), fmt.Sprintf("Wrote %d bytes, sha256 %x", out.Len(), sha256.Sum256(out.Bytes())))
	return out.Bytes()
}

// send gives a snapshot to the pod that waits for one, as soon as there is one.
func send(w *actor.World, snapshot []byte) {
	w.T.Helper()
	path := filepath.Join(w.T.TempDir(), "snapshot")
	require.NoError(w.T, os.WriteFile(path, snapshot, 0o600))
	framework.Eventually(w.T, actor.InstallTimeout, "the pod takes a snapshot", func(ctx context.Context) (string, error) {
		file, err := os.Open(path) // anew: an attempt that failed may have read some of it
		if err != nil {
			return "", err
		}
		defer func() { _ = file.Close() }()
		command := w.KubectlCommand(ctx, "--namespace", framework.SystemNamespace, "attach", serverPod, "--container", "restore", "--stdin")
		command.Stdin = file
		told, err := command.CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("%w: %s", err, told)
		}
		return string(told), nil
	}, func(string) bool { return true })
}

// sandboxGone waits until nothing is left in the cluster of the Sandbox that had this pod. The servers may not know that Sandbox.
func sandboxGone(w *actor.World, pod *corev1.Pod) {
	w.T.Helper()
	selector := framework.OfSandbox(types.UID(pod.Labels[v1alpha1.LabelSandboxUID])).LabelSelector
	framework.Eventually(w.T, framework.GoneTimeout, "the sandbox is gone", func(ctx context.Context) (string, error) {
		return w.Kubectl(ctx, "--namespace", w.NS, "get", "pods,services,endpointslices,networkpolicies", "--selector", selector, "--output", "name")
	}, func(names string) bool { return strings.TrimSpace(names) == "" })
}

// rolledOut waits until the server's pod is the one that was applied last, and serves.
func rolledOut(w *actor.World) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), 2*framework.PodTimeout)
	defer cancel()
	out, err := w.Kubectl(ctx, "--namespace", framework.SystemNamespace, "rollout", "status", "statefulset/"+framework.ServerName)
	require.NoError(w.T, err, strings.TrimSpace(out))
	require.NoError(w.T, w.WaitServed(ctx))
}

// podOf returns the pod of a sandbox.
func podOf(w *actor.World, sandbox *sandboxclient.Sandbox) *corev1.Pod {
	w.T.Helper()
	return w.PodOf(w.T, w.NS, sandbox.UID)
}
