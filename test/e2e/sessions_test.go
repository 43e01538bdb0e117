package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/usage"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/wrapper"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	sessionSample = "manifests/samples/session/"
	serverToken   = "create token -n " + framework.SystemNamespace + " " + framework.ServerName
	forUsage      = " --audience=" + usage.Audience
)

func TestSessions(t *testing.T) {
	w := newSessionWorld(t)
	const file = sessionSample + "usage.yaml"
	w.kubectl("delete --ignore-not-found -f " + file) // of a demo, or of the last run
	w.kubectl("apply -f " + file)
	defer w.kubectl("delete --wait=false -f " + file)
	receiver, tokenFile := w.serviceURL("sample-usage", "receiver"), filepath.Join(filepath.Dir(shared.server.LogFile()), "usage-token")
	require.NoError(t, os.WriteFile(tokenFile, []byte(w.kubectl(serverToken+forUsage)), 0o600))
	w.restartServer("--usage-report-url="+receiver, "--usage-token-file="+tokenFile)
	together(t, map[string]func(*testing.T){
		"suspended, forked and resumed: the files are there":   suspendsAndForks,
		"idle: sleeps, and wakes on activity":                  sleepsAndWakes,
		"evicted by the kubelet: Disrupted, and not run again": isEvicted,
		"Wrapper from a pool: signals and exit code":           wrapsAnyImage,
		"tokens": func(t *testing.T) { // in turn, because the second replaces the keys
			t.Run("the sample: verified, Succeeded and recorded", runsTheSample)
			t.Run("renewed after new keys, inactive after Terminate", renewsAndTerminates)
		},
	})
}

func runsTheSample(t *testing.T) {
	w := newSessionWorld(t)
	in := " -n " + w.namespace
	// kubectl refuses -n for usage.yaml, which has its own namespace.
	w.kubectl(fmt.Sprintf("apply -f %[1]sagent.yaml -f %[1]ssession.yaml -f %[1]stool.yaml", sessionSample) + in)
	s := w.await("fix-4790", func(s *v1alpha1.AgentSession) bool {
		return s.Ended() && s.Status.Outcome.UsageReport == v1alpha1.UsageRecorded
	})
	assert.Equal(t, v1alpha1.ReasonAgentReported, s.Status.Outcome.Reason)
	assert.Regexp(t, `fix-4790 +coder +user@example.com +Completed +Succeeded`, w.kubectl("get ags"+in))
	assert.Contains(t, w.kubectl("logs deploy/sample-tool"+in),
		"spiffe://cluster.local/ns/"+w.namespace+"/agent/coder/session/fix-4790 for user@example.com: tools:git")
	assert.Equal(t, 1, strings.Count(w.kubectl("exec -n sample-usage deploy/receiver -- /session ledger"), string(s.UID)))

	tool, receiver := w.serviceURL(w.namespace, "sample-tool"), w.serviceURL("sample-usage", "receiver")
	assert.Regexp(t, "^401 .*signature", w.post(tool, w.kubectl(serverToken+" --audience=omnia-gateway")))
	assert.Regexp(t, "^401", w.post(receiver, w.kubectl(serverToken)), "another audience")
	assert.Regexp(t, "^401", w.post(receiver, w.kubectl("create token default"+in+forUsage)), "another account")
}

func renewsAndTerminates(t *testing.T) {
	w := newSessionWorld(t)
	w.busybox(directMode, untilStopped)
	w.start("run")
	secrets := w.Kube.CoreV1().Secrets(framework.SystemNamespace)
	keys, err := secrets.Get(t.Context(), keystore.SecretName, metav1.GetOptions{})
	require.NoError(t, err)
	receivers, err := w.Kube.CoreV1().Pods("sample-usage").List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	gateway, err := w.AsPod(t.Context(), &receivers.Items[0]) // any pod may ask
	require.NoError(t, err)
	pod, _ := w.running("run")
	first := w.shell(pod, "cat "+sessionToken)
	require.Len(t, w.secretsWith(first), 1)

	maps.DeleteFunc(keys.Data, func(name string, _ []byte) bool { return strings.HasPrefix(name, "sign-") })
	require.NoError(t, w.Client.Update(t.Context(), keys))
	framework.Eventually(t, framework.NoticeTimeout, "the Secret has another token", func(context.Context) ([]string, error) { return w.secretsWith(first), nil },
		func(names []string) bool { return len(names) == 0 })
	w.kubectl("annotate pod " + pod.Name + " hurry=kubelet -n " + w.namespace)
	second := framework.Eventually(t, framework.NoticeTimeout, "the pod has it", func(ctx context.Context) (string, error) {
		return w.Shell(ctx, pod, "/", "cat "+sessionToken)
	}, func(token string) bool { return token != first })
	introspect := func(token string) string {
		return gateway.Post(t.Context(), shared.server, broker.IntrospectPath, "token="+token)
	}
	assert.Equal(t, `200 {"active":false}`, introspect(first))
	assert.Contains(t, introspect(second), `"active":true`)

	revoked := time.Now()
	w.CreateUntilEnd(t, framework.MakeRevocation(w.namespace, "run", v1alpha1.RevocationTerminate))
	s, failed := w.await("run", framework.Ended), time.Since(revoked)
	assert.Equal(t, v1alpha1.SessionFailed, s.Status.Phase)
	assert.Equal(t, v1alpha1.ResultRevoked, s.Status.Outcome.Result)
	assert.Less(t, failed, 2*time.Second)
	assert.Equal(t, `200 {"active":false}`, introspect(second))
	w.Gone(t, pod)
	t.Logf("after Terminate: seen Failed in %s, the pod gone in %s", failed.Round(time.Millisecond), time.Since(revoked).Round(time.Millisecond))
}

func suspendsAndForks(t *testing.T) {
	w := newSessionWorld(t)
	w.busybox(directMode, `cd /workspace; echo `+"`cat "+agentapi.SessionDir+"/task`"+` $BRANCH >>runs; cat runs; `+untilStopped, framework.AgentWorkspace)
	w.start("source")
	pod, _ := w.running("source")
	require.NoError(t, w.SetSuspend(t.Context(), w.namespace, "source", true))
	w.Gone(t, pod)

	fork := func(s *v1alpha1.AgentSessionSpec) { s.Fork = &v1alpha1.SessionFork{SessionName: "source"} }
	w.start("fork", fork)
	w.start("stolen", fork, func(s *v1alpha1.AgentSessionSpec) { s.User = "mallory" })
	w.await("stolen", framework.HasReason(v1alpha1.ReasonForkMismatch))
	_, log := w.running("fork")
	assert.Equal(t, "source main\nfork main\nwaiting\n", log)

	require.NoError(t, w.SetSuspend(t.Context(), w.namespace, "source", false))
	pod, log = w.running("source")
	assert.Equal(t, "source main\nsource main\nwaiting\n", log)
	assert.Regexp(t, `"resumed": ?true`, w.shell(pod, "cat "+agentapi.SessionDir+"/"+agentapi.SessionFile))
}

func isEvicted(t *testing.T) {
	w := newSessionWorld(t)
	w.busybox(directMode, "head -c 2000000 /dev/zero >/small/file; "+untilStopped, func(s *v1alpha1.AgentSpec) {
		s.Filesystem = &v1alpha1.Filesystem{Scratch: []v1alpha1.ScratchVolume{{Name: "small", MountPath: "/small", SizeLimit: resource.MustParse("1Mi")}}}
	})
	w.start("run")
	s := w.await("run", framework.Ended)
	assert.Equal(t, v1alpha1.ReasonDisrupted, s.Status.Outcome.Reason)
	assert.Contains(t, s.Status.Outcome.Message, "its pod was evicted")
	assert.NotContains(t, w.kubectl("get events -n "+w.namespace), s.Status.SandboxName+"-1")
}

func sleepsAndWakes(t *testing.T) {
	w := newSessionWorld(t)
	w.busybox(framework.ClaimMode, `echo run >>/workspace/runs; cat /workspace/runs; `+untilStopped, wrapped, framework.AgentWorkspace, func(s *v1alpha1.AgentSpec) {
		s.IdleTimeout = &metav1.Duration{Duration: 10 * time.Second}
	})
	w.start("run")
	pod, _ := w.running("run")
	w.await("run", framework.HasReason(v1alpha1.ReasonIdle))
	w.Gone(t, pod)
	_, err := w.Sandbox.SandboxV1alpha1().AgentSessions(w.namespace).Activity(t.Context(), "run", &v1alpha1.AgentSessionActivity{}, metav1.CreateOptions{})
	require.NoError(t, err)
	_, log := w.running("run")
	assert.Contains(t, log, "run\nrun\nwaiting")
}

func wrapsAnyImage(t *testing.T) {
	w := newSessionWorld(t)
	w.busybox(framework.ClaimMode, `echo $PPID $BRANCH; cat `+agentapi.SessionDir+`/task `+sessionToken+`; trap 'echo got USR1' USR1; `+untilStopped, wrapped)
	w.Create(t, framework.MakeAgentPool(w.namespace, "coder", 1))
	free := w.FreeSandboxes(t, w.namespace, 1)[0]
	w.start("run")
	pod, log := w.running("run")
	assert.Equal(t, free.Status.PodName, pod.Name)
	assert.Contains(t, log, "1 main\nruneyJ")

	parent, err := framework.ProcessOf(pod.UID, "sandbox-tools")
	require.NoError(t, err)
	require.NoError(t, parent.Signal(syscall.SIGUSR1))
	w.logged(pod, "got USR1")
	require.NoError(t, parent.Signal(syscall.SIGTERM))
	s := w.await("run", framework.Ended)
	assert.Equal(t, v1alpha1.ReasonExited, s.Status.Outcome.Reason)
	assert.Equal(t, new(int32(42)), s.Status.Outcome.ExitCode)
}

func TestSessions_Attested(t *testing.T) {
	w := newSessionWorld(t)
	pod := framework.AgentPod(w.namespace, "broker", "", map[string]string{"app": "broker"}, "broker")
	pod.Spec.Containers[0].Image = framework.SessionImage
	w.Create(t, pod)
	w.kubectl("expose pod broker --port=8080 -n " + w.namespace)
	address, forPods := w.serviceURL(w.namespace, "broker"), "http://broker."+w.namespace+".svc:8080"
	w.restartServer("--broker-url="+address, "--attest-url="+address, "--attest-pod-url="+forPods)

	tests := map[string]func(*testing.T){}
	for _, mode := range []v1alpha1.SessionMode{v1alpha1.ModeDirect, v1alpha1.ModeClaim} {
		start := func(t *testing.T, evidence string) sessionWorld {
			w := newSessionWorld(t)
			w.busybox(func(s *v1alpha1.TrustTierSpec) { s.Mode, s.Attestation = mode, true }, "cat "+sessionToken+"; "+untilStopped, wrapped,
				func(s *v1alpha1.AgentSpec) {
					s.Env = []v1alpha1.EnvVar{{Name: wrapper.EvidenceVariable, Value: forPods + evidence}}
				})
			w.start("run")
			return w
		}
		tests[string(mode)+": only the pod has the token"] = func(t *testing.T) {
			w := start(t, doubles.EvidencePath)
			pod, log := w.running("run")
			assert.Contains(t, log, doubles.TokenPrefix)
			assert.NotContains(t, log, w.shell(pod, v1alpha1.ToolsPath+"/sandbox-tools attest; cat "+sessionToken), "attest fetches another")
			assert.Empty(t, w.secretsWith(doubles.TokenPrefix))
		}
		tests[string(mode)+": replayed evidence is refused"] = func(t *testing.T) {
			s := start(t, doubles.ReplayPath).await("run", framework.HasReason(v1alpha1.ReasonAttestationFailed))
			assert.Equal(t, v1alpha1.SessionFailed, s.Status.Phase)
			assert.Contains(t, s.Status.Outcome.Message, "does not fit the nonce")
		}
	}
	together(t, tests)
}
