package nodes

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	nodeLocalDNS     = "--filename=test/nodes/testdata/node-local-dns.yaml"
	nodeLocalAddress = "10.243.2.53"
	lookup           = "timeout 3 nslookup " + framework.TrackerHost + " || true"
)

func withDNS(class *framework.ClassWrapper, _ *framework.ToolRegistryWrapper) {
	class.With(func(spec *v1alpha1.SandboxClassSpec) { spec.Egress = &v1alpha1.Egress{DNS: true} })
}

// changeServer runs a command of kubectl that replaces the server's pod, and waits until the new one serves.
func changeServer(t *testing.T, args ...string) {
	t.Helper()
	changeWorkload(t, serverWorkload, args...)
	require.NoError(t, cluster.WaitServed(context.WithoutCancel(t.Context())))
}

// setDNSPeer restarts the server with this --dns-peer. The function that it returns restarts it without the flag.
func setDNSPeer(t *testing.T, peer string) (undo func()) {
	t.Helper()
	const patch = `--patch=[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--dns-peer=%s"}]`
	changeServer(t, "patch", "--type=json", fmt.Sprintf(patch, peer))
	return func() { changeServer(t, "rollout", "undo") }
}

func restartKubelets(t *testing.T, flags ...string) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	for _, kubelet := range []string{"kubelet", "kubelet-1"} {
		require.NoError(t, cluster.KillComponent(ctx, kubelet))
		require.NoError(t, cluster.StartComponent(ctx, kubelet, flags...))
	}
}

// resolves waits until the sandbox resolves names, and both the server's probe and the claim agree.
func (s *sandbox) resolves() {
	s.t.Helper()
	s.awaitOutput(s.pod(), lookup, framework.OutsideHost)
	s.awaitOutput(s.pod(), "nslookup kube-dns.kube-system.svc.cluster.local", "Address: "+s.Info.NameServer+"\n")
	framework.Eventually(s.t, framework.PodTimeout, "the DNS probe passes", func(ctx context.Context) (map[string]string, error) {
		findings, err := s.Kube.CoreV1().ConfigMaps(framework.SystemNamespace).Get(ctx, v1alpha1.NetworkConfigMap, metav1.GetOptions{})
		return findings.Data, err
	}, func(findings map[string]string) bool {
		failure, probed := findings[v1alpha1.DNSFailureKey]
		return probed && failure == ""
	})
	s.await(func(claim *v1alpha1.SandboxClaim) bool {
		return apimeta.IsStatusConditionTrue(claim.Status.Conditions, v1alpha1.ConditionEgressResolved)
	})
}

// cannotResolve checks that the sandbox resolves nothing, and that its claim says why.
func (s *sandbox) cannotResolve() {
	s.t.Helper()
	var condition *metav1.Condition
	s.await(func(claim *v1alpha1.SandboxClaim) bool {
		condition = apimeta.FindStatusCondition(claim.Status.Conditions, v1alpha1.ConditionEgressResolved)
		return condition != nil && condition.Reason == v1alpha1.ReasonDNSUnreachable
	})
	s.t.Log(condition.Message)
	assert.Contains(s.t, condition.Message, "--dns-peer")
	assert.NotContains(s.t, s.run(lookup), framework.OutsideHost)
}

type check struct{ Name, Result, Message, Remedy string }

// doctor runs kubectl sandbox doctor, and returns its DNS check and its exit code.
func doctor(t *testing.T) (dns check, exitCode int) {
	t.Helper()
	plugin, err := image.Built(t.Context(), cluster.Root, "./cmd/kubectl-sandbox")
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), plugin, "doctor", "--output=json")
	cmd.Env = append(os.Environ(), "KUBECONFIG="+cluster.Info.Kubeconfig())
	out, err := cmd.Output()
	var report struct{ Checks []check }
	require.NoError(t, json.Unmarshal(out, &report), "%v", err)
	for _, c := range report.Checks {
		if c.Name == "DNS" {
			dns = c
		}
		if c.Name == "DNS" || c.Result != "Passed" {
			t.Logf("%+v", c)
		}
	}
	return dns, cmd.ProcessState.ExitCode()
}

func TestDNS_DefaultPeers_OnlyAClassWithDNSResolves(t *testing.T) {
	t.Parallel()
	allowed, denied := newWorld(t, withDNS), newWorld(t)
	for _, node := range []string{first, second} {
		s := allowed.acquire(node, node)
		s.resolves()
		allowed.cannotReach(s.pod(), outside.Address)
		assert.NotContains(t, denied.acquire(node, node).run(lookup), framework.OutsideHost)
	}
	dns, exitCode := doctor(t)
	assert.Equal(t, "Passed", dns.Result)
	assert.Zero(t, exitCode)
}

func TestDNS_ATransparentNetwork_ForwardsOnlyForAClassWithDNS(t *testing.T) {
	t.Parallel()
	transparent := func(class *framework.ClassWrapper, _ *framework.ToolRegistryWrapper) {
		class.With(func(spec *v1alpha1.SandboxClassSpec) { spec.TransparentNetwork = new(true) })
	}
	s := newWorld(t, transparent, withDNS).acquire(second, "s")
	s.resolves()
	assert.Contains(t, s.run("cat /etc/resolv.conf"), "nameserver 127.0.0.11")
	s.reaches(s.pod(), "kube-dns.kube-system:53") // by the search list
	assert.Contains(t, newWorld(t, transparent).acquire(second, "s").run(lookup), "NXDOMAIN")
}

func TestDNS_AMembersAlias_IsFoundBeforeAServiceOfTheSearchList(t *testing.T) {
	t.Parallel()
	w := newWorld(t, withDNS, func(class *framework.ClassWrapper, _ *framework.ToolRegistryWrapper) {
		class.With(func(spec *v1alpha1.SandboxClassSpec) {
			spec.TransparentNetwork = new(true)
			spec.FullRoot = true
			spec.GatewayOnly = true
			spec.Readiness = nil
			spec.Filesystem = nil
			spec.AllowedSettings = &v1alpha1.AllowedSettings{Groups: true}
		})
	})
	w.allowFullRoot()
	w.kubectl("create", "service", "clusterip", "db", "--tcp=5432")
	request := framework.MakeAcquire(runtimeName, "s", second+"/app").Spec
	request.Settings = &v1alpha1.SandboxSettings{Group: &v1alpha1.SandboxGroup{Members: []v1alpha1.GroupMember{
		{Name: "app", Networks: []v1alpha1.MemberNetwork{{Name: "back", Aliases: []string{"db"}}}},
	}}}
	acquired, err := w.sandboxes.Acquire(t.Context(), request)
	require.NoError(t, err)
	s := &sandbox{Sandbox: acquired, world: w}

	service := w.kubectl("get", "service", "db", "--output=jsonpath={.spec.clusterIP}")
	w.awaitOutput(s.pod(), "nslookup db."+w.namespace+".svc.cluster.local || true", service)
	s.run("httpd -p 8081 >/dev/null 2>&1")
	w.reaches(s.pod(), "db:8081")
}

func TestDNS_WrongPeer_TheClaimAndDoctorNameTheFlag(t *testing.T) {
	t.Cleanup(setDNSPeer(t, "kube-system/k8s-app=other-dns"))
	newWorld(t, withDNS).acquire(second, "s").cannotResolve()
	dns, exitCode := doctor(t)
	assert.Equal(t, "Failed", dns.Result)
	assert.Contains(t, dns.Remedy, "--dns-peer")
	assert.NotZero(t, exitCode)
}

func TestDNS_NodeLocal_TheDefaultPeersFollowTheServersResolver(t *testing.T) {
	kubectl(t, "create", nodeLocalDNS)
	t.Cleanup(func() {
		restartKubelets(t)
		changeServer(t, "rollout", "restart")
		kubectl(t, "delete", nodeLocalDNS, "--cascade=foreground")
	})
	kubectl(t, "rollout", "status", "daemonset/node-local-dns", "--namespace=kube-system", "--timeout="+framework.PodTimeout.String())
	restartKubelets(t, "--cluster-dns="+nodeLocalAddress)

	w := newWorld(t, withDNS)
	var early *sandbox
	func() { // The control: a rule for the pods of kube-dns alone is not enough.
		defer setDNSPeer(t, hostobjects.KubeDNS)()
		early = w.acquire(second, "early")
		require.Contains(t, early.run("cat /etc/resolv.conf"), nodeLocalAddress)
		early.cannotResolve()
	}()
	early.resolves()
	w.acquire(first, "late").resolves()
	newConnectedWorld(t, framework.TrackerHost).acquire(second, "connected").fetchesByEachProxy(framework.TrackerHost)
}
