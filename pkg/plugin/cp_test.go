package plugin

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
)

func TestCp_RunsTarInThePod(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("12:00", nil, 0o644))
	const (
		execute = "kubectl exec --container=sandbox "
		upload  = "touch a; " + execute + "box-0 -- test -d /y; " +
			execute + "--stdin box-0 -- env LC_ALL=C tar -xmf - -C /y"
	)
	for line, want := range map[string]string{
		"cp a:-dash .":                  "touch a; " + execute + "box-0 -- env LC_ALL=C tar -cf - -C ./ ./-dash",
		"cp ./12:00 a:/y":               upload,
		"cp --no-preserve ./12:00 a:/y": upload + " --no-same-permissions --no-same-owner",
	} {
		w := newWorld(t)
		w.run(line)
		assert.Equal(t, want, w.calls())
	}

	w := newWorld(t)
	pod := &corev1.Pod{ObjectMeta: named("box-0")}
	pod.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64(0))}
	w.others = append(w.others, pod)
	w.run("cp ./12:00 a:/y")
	assert.Contains(t, w.calls(), "--no-same-owner")
}

func TestCpAndShell_WithFullRoot_RunAsTheClasssUser(t *testing.T) {
	for _, line := range []string{"cp plugin.go a:file", "cp a:file " + t.TempDir(), "shell a -- true"} {
		w := newWorld(t)
		s := w.others[0].(*v1alpha1.Sandbox)
		s.Spec.Class = printedClass(t, "--full-root --e2b").Spec
		s.Status.Phase = v1alpha1.SandboxReady
		w.others = append(w.others, sandboxpod.Pod(s, "box-0"))
		w.run(line)
		assert.Contains(t, w.calls(), "box-0 -- /.omnia/sandbox-tools exec -- ")
		assert.NotRegexp(t, "box-0 -- [^/]", w.calls())
	}
}
