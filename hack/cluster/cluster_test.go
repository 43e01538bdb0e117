package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
)

// In this folder a right command line fails because it is not the repository's root, and nothing is done.
func TestCommandLine(t *testing.T) {
	const right = "is not the repository's root"
	for name, c := range map[string]struct{ line, err string }{
		"up without flags":                        {"up", right},
		"up with all flags":                       {"up --real-node=false --fake-nodes=3 --controller-qps=100", right},
		"up with a second node and DNS":           {"up --second-node --dns", right},
		"aside with a second node and DNS":        {"aside mine --second-node --dns -- true", right},
		"a second node without a first":           {"up --second-node --real-node=false", "need the real node"},
		"load of two tarballs":                    {"load a.tar b.tar", right},
		"kill of one program":                     {"kill etcd", right},
		"help on one command":                     {"help load", ""},
		"unknown command":                         {"upp", `unknown command "upp"`},
		"unknown flag":                            {"up --nodes=1", "unknown flag: --nodes"},
		"a flag of up given to down":              {"down --fake-nodes=1", "unknown flag: --fake-nodes"},
		"an argument where none is taken":         {"up 3", `unknown command "3"`},
		"a boolean with a blank before its value": {"up --real-node false", `unknown command "false"`},
		"negative number of nodes":                {"up --fake-nodes=-1", "--fake-nodes must be between 0 and 5000"},
		"too many nodes":                          {"up --fake-nodes=100000", "--fake-nodes must be between 0 and 5000"},
		"negative rate":                           {"up --controller-qps=-1", "--controller-qps must not be negative"},
		"load without a tarball":                  {"load", "requires at least 1 arg"},
		"kill without a program":                  {"kill", "accepts 1 arg"},
		"start of two programs":                   {"start etcd kubelet", "accepts 1 arg"},
		"start with further flags":                {"start kube-apiserver -- --emulated-version=1.35", right},
		"start with flags and no program":         {"start -- --v=2", "accepts 1 arg"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := newCommand()
			cmd.SetArgs(strings.Fields(c.line))
			cmd.SetOut(io.Discard)
			cmd.SetErr(io.Discard)
			err := cmd.ExecuteContext(t.Context())
			if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("error = %v, want %q", err, c.err)
			}
		})
	}
}

func TestAlone_SecondCommandIsRefused(t *testing.T) {
	var second error
	first := alone(func(ctx context.Context, l layout, _ []string) error {
		second = alone(func(context.Context, layout, []string) error { return nil })(ctx, l, nil)
		return nil
	})(t.Context(), layout{}, nil)
	// If a command is at work on this machine just now, the first is refused.
	if err := errors.Join(first, second); err == nil || !strings.Contains(err.Error(), "wait for it") {
		t.Errorf("error = %v", err)
	}
}

func TestKubernetesVersion_IsWhatTheModuleRequires(t *testing.T) {
	mod, err := os.ReadFile("../tools/kubernetes/go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(mod), "k8s.io/kubernetes "+kubernetesVersion) {
		t.Errorf("hack/tools/kubernetes/go.mod does not require k8s.io/kubernetes %s: change kubernetesVersion too", kubernetesVersion)
	}
}

// What the cluster starts and what its users call must be built.
func TestPrograms_AllOfTheCluster(t *testing.T) {
	l, built := freshClone(t), []string{hostpathProvisioner}
	for _, m := range toolModules {
		built = append(built, leftToBuild(t, l, m.name)...)
	}
	for _, name := range append(componentNames(&info.Cluster{RealNode: true, FakeNodes: 1}), "containerd-shim-runc-v2", "runc", "ctr", "kubectl") {
		if !slices.Contains(built, name) {
			t.Errorf("%s is not built", name)
		}
	}
}

func TestUpToDate(t *testing.T) {
	for name, c := range map[string]struct {
		ages map[string]time.Duration
		want bool
	}{
		"binaries newer than the module": {map[string]time.Duration{"ctr": 0, "containerd": 0}, true},
		"module changed since":           {map[string]time.Duration{"ctr": 0, "containerd": 2 * time.Hour}, false},
		"a binary is missing":            {map[string]time.Duration{"ctr": 0}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := layout{root: t.TempDir()}
			files := map[string]time.Duration{l.toolModule("m") + "/go.mod": time.Hour, l.toolModule("m") + "/go.sum": time.Hour}
			for program, age := range c.ages {
				files[l.bin(program)] = age
			}
			for file, age := range files {
				writeFile(t, file, "")
				if err := os.Chtimes(file, time.Time{}, time.Now().Add(-age)); err != nil {
					t.Fatal(err)
				}
			}
			if got := l.upToDate("m", "containerd"); got != c.want {
				t.Errorf("upToDate = %v, want %v", got, c.want)
			}
		})
	}
}

func TestMissingPackages_OnlyThoseNotFound(t *testing.T) {
	missing := missingPackages(func(pattern string) bool {
		return !strings.Contains(pattern, "gcc") && !strings.HasSuffix(pattern, "/ip")
	})
	if !slices.Equal(missing, []string{"gcc", "iproute2"}) {
		t.Errorf("missing = %q", missing)
	}
}

func TestClear_LeavesThePrograms(t *testing.T) {
	l := layout{root: t.TempDir()}
	writeFile(t, l.bin("etcd"), "program")
	writeFile(t, l.state("etcd/member/wal"), "data")
	writeFile(t, l.dir("cluster.json"), "{}")
	if err := l.clear(); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(l.dir())
	if err != nil || len(entries) != 1 || entries[0].Name() != "bin" {
		t.Errorf("left: %v, %v", entries, err)
	}
	if err := (layout{root: t.TempDir()}).clear(); err != nil {
		t.Errorf("clearing where nothing is: %v", err)
	}
}

func TestKubeletDir_SocketsFit(t *testing.T) {
	for _, root := range []string{"/src/clone", "/tmp/" + strings.Repeat("deep/", 30) + "clone"} {
		socket := (&cluster{layout: layout{root: root}}).second().kubeletDir() + "/pod-resources/kubelet.sock"
		if len(socket) > 107 {
			t.Errorf("%s has %d bytes", socket, len(socket))
		}
	}
}

func writeFile(t *testing.T, file, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
