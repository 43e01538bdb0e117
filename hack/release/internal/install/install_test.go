package install

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withPrograms returns the options for a machine that has only these shell scripts.
func withPrograms(t *testing.T, scripts map[string]string) Options {
	root := t.TempDir()
	bin := filepath.Join(root, "bin")
	require.NoError(t, os.Mkdir(bin, 0o755))
	for name, script := range scripts {
		require.NoError(t, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script), 0o755))
	}
	t.Setenv("PATH", bin)
	return Options{Root: root, Context: "mine", RegistryHost: "registry.example.com"}
}

func TestInspect_BadOptions_NameTheVariable(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"CONTEXT is not set":  func(o *Options) { o.Context = "" },
		"REGISTRY is not set": func(o *Options) { o.RegistryHost = "" },
		"PULL_PASSWORD":       func(o *Options) { o.PullUser = "robot" },
		"VALUES must be":      func(o *Options) { o.Values = "missing.yaml" },
		"IMAGE is":            func(o *Options) { o.Image = "Two Words" },
	} {
		o := withPrograms(t, map[string]string{"kubectl": ""})
		change(&o)
		_, err := Inspect(t.Context(), o, io.Discard)
		assert.ErrorContains(t, err, want)
	}
}

func TestInspect_SomebodyElsesHelmRelease_IsRefused(t *testing.T) {
	o := withPrograms(t, map[string]string{"kubectl": `case "$*" in *apiservice/*) echo '{"items": [
		{"metadata": {"annotations": {"meta.helm.sh/release-namespace": "omnia-sandboxes"}}}]}'; esac`})
	_, err := Inspect(t.Context(), o, io.Discard)
	assert.ErrorContains(t, err, "make install did not create it")
}

func TestPlatforms_AreThoseOfTheLinuxNodes(t *testing.T) {
	o := withPrograms(t, map[string]string{"kubectl": `case "$*" in *nodes*) echo '{"items": [
		{"status": {"nodeInfo": {"operatingSystem": "linux", "architecture": "arm64"}}},
		{"status": {"nodeInfo": {"operatingSystem": "windows", "architecture": "amd64"}}},
		{"status": {"nodeInfo": {"operatingSystem": "linux", "architecture": "arm64"}}}]}'; esac`})
	c, err := Inspect(t.Context(), o, io.Discard)
	require.NoError(t, err)
	assert.Equal(t, []string{"linux/arm64"}, c.Platforms())
}

func TestCheck_DoctorsValuesReachHelm(t *testing.T) {
	o := withPrograms(t, map[string]string{
		"kubectl":         "",
		"kubectl-sandbox": `[ "$4" = --storage-class=gp3 ] && echo '{"values": {"openShift": true, "crds": true}}'`,
		"go":              "echo helm",
		"helm":            `read -r values; echo "helm got $values"`,
	})
	o.Values = "values.yaml"
	require.NoError(t, os.WriteFile(filepath.Join(o.Root, o.Values), []byte("storage: {className: gp3}"), 0o644))
	require.NoError(t, os.MkdirAll(filepath.Join(o.Root, "hack", "release"), 0o755))
	var out strings.Builder
	c, err := Inspect(t.Context(), o, &out)
	require.NoError(t, err)
	require.NoError(t, c.Check(t.Context()))
	require.NoError(t, c.ApplyChart(t.Context(), "chart.tgz"))
	assert.Contains(t, out.String(), `helm got {"openShift":true}`)
}

func TestCheck_AFailure_ShowsItsRemedyAsText(t *testing.T) {
	o := withPrograms(t, map[string]string{
		"kubectl":         "",
		"kubectl-sandbox": `printf %s '{"checks": [{"result": "Failed", "remedy": "Add\u001ba plugin."}]}'; exit 1`,
	})
	var out strings.Builder
	c, err := Inspect(t.Context(), o, &out)
	require.NoError(t, err)
	assert.ErrorContains(t, c.Check(t.Context()), "nothing was changed")
	assert.Contains(t, out.String(), "Add a plugin.")
}

func TestVerify_GoesOnWithoutAFeature_ButNotWithoutIsolation(t *testing.T) {
	o := withPrograms(t, map[string]string{
		"kubectl":         "",
		"kubectl-sandbox": `printf '{"checks": [{"name": "%s", "result": "Failed"}]}' "$CHECK"; exit 1`,
	})
	var out strings.Builder
	c, err := Inspect(t.Context(), o, &out)
	require.NoError(t, err)
	t.Setenv("CHECK", "User namespaces")
	require.NoError(t, c.Verify(t.Context()))
	assert.Regexp(t, "WARNING: .*User namespaces", out.String())
	t.Setenv("CHECK", "Isolation")
	assert.ErrorContains(t, c.Verify(t.Context()), `"Isolation" has failed`)
}

func TestAwaitRollout_SlowPods_ShowsWhyAndKeepsWaiting(t *testing.T) {
	o := withPrograms(t, map[string]string{"kubectl": `case "$*" in
		"get pods"*) echo "no basic auth credentials"; : >"$0.explained";;
		rollout*) [ -e "$0.explained" ] && echo "rolled out";;
		esac`})
	var out strings.Builder
	c, err := Inspect(t.Context(), o, &out)
	require.NoError(t, err)
	require.NoError(t, c.awaitRollout(t.Context()))
	assert.Regexp(t, "no basic auth credentials\n.*PULL_PASSWORD.*\nrolled out", out.String())
}
