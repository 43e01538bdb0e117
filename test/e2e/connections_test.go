package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	me            = "https://" + framework.TrackerHost + "/v1/me"
	programsImage = "sandbox.omnia/programs:dev"
)

// connected is a world whose sandboxes have the Connection tracker, and no Secret for it yet.
func connected(t *testing.T, change func(*v1alpha1.SandboxClassSpec)) (*world, *v1alpha1.Connection) {
	require.NoError(t, shared.prepared)
	w := &world{Cluster: shared.cluster, t: t, namespace: shared.cluster.Namespace(t)}
	tracker, closeTracker, err := w.OpenTracker(t.Context())
	require.NoError(t, err)
	t.Cleanup(closeTracker)
	connection := tracker.Connection(w.namespace)
	w.Create(t, connection, framework.MakeClass("shell").OnRealNodes().With(framework.Requires("tracker")).With(change).In(w.namespace))
	w.agent = w.AgentWith(t, runtimeName, framework.MakeToolRegistry("tools", w.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "shell").Binds("tracker"))
	return w, connection
}

func TestConnection_ProgramsOfAnUnchangedImage_TrustTheProxy(t *testing.T) {
	w, _ := connected(t, func(s *v1alpha1.SandboxClassSpec) {
		s.Image, s.ToolServer = programsImage, &v1alpha1.ToolServer{}
		s.Resources.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2"), corev1.ResourceMemory: resource.MustParse("512Mi")}
	})
	programs := []image.Program{framework.Curl, framework.Git, framework.Python, framework.Node, framework.Java}
	require.NoError(t, w.LoadProgramsImage(t.Context(), programsImage, programs...))
	w.Create(t, framework.TrackerSecret(w.namespace))
	pod := w.PodOf(t, w.namespace, w.bound("s").UID)
	for name, script := range map[string]string{
		"curl":                 "curl -sS " + me,
		"curl without a proxy": "curl -sS --noproxy '*' " + me,
		"git":                  "git ls-remote https://" + framework.TrackerHost + "/shop.git",
		"Python": `python3 -c 'import ssl, urllib.request as r; c = ssl.create_default_context(); c.verify_flags |= ssl.VERIFY_X509_STRICT
print(r.urlopen("` + me + `", context=c).read())'`,
		"Node": `node -e 'fetch("` + me + `").then(r => r.text()).then(console.log)'`,
		"Java": `echo 'class Me { public static void main(String[] a) throws Exception { java.net.URI.create(a[0]).toURL().openStream().transferTo(System.out); } }' >Me.java; ` +
			framework.Java.Path + " Me.java " + me,
	} {
		t.Run(name, func(t *testing.T) {
			out, err := w.Shell(t.Context(), pod, "/tmp", script)
			require.NoError(t, err)
			assert.Contains(t, out, "robot")
			_, err = w.Shell(t.Context(), pod, "/tmp", "unset "+strings.Join(v1alpha1.BundleVariables, " ")+" "+v1alpha1.JavaVariable+"; "+script)
			require.Error(t, err, "it verifies the certificate")
		})
	}
	out, err := w.Shell(t.Context(), pod, "/", "wget -Y off -qO- http://"+framework.TrackerHost+"/v1/me; ! curl -sS https://example.org 2>&1")
	require.NoError(t, err)
	assert.Regexp(t, `(?s)robot.*Could not resolve host`, out)
}

func TestConnection_SecretMissingCreatedAndChanged_TheSandboxGoesOn(t *testing.T) {
	w, connection := connected(t, asItIs)
	egress, err := w.EgressOf(t.Context(), w.PodOf(t, w.namespace, w.bound("s").UID), "sandbox")
	require.NoError(t, err)
	ready := func(reason string) metav1.Condition {
		return framework.Eventually(t, framework.NoticeTimeout, "the Connection says "+reason, func(ctx context.Context) (metav1.Condition, error) {
			err := w.Client.Get(ctx, client.ObjectKeyFromObject(connection), connection)
			return v1alpha1.ReadyCondition(connection.Status.Conditions), err
		}, func(c metav1.Condition) bool { return c.Reason == reason })
	}
	kept := egress.Client()
	changes := func(from, to string) {
		framework.Eventually(t, framework.NoticeTimeout, to, func(context.Context) (got string, _ error) {
			for range 50 {
				got = framework.Fetch(kept, me)
				require.Contains(t, []string{from, to}, got)
			}
			return got, nil
		}, func(got string) bool { return got == to })
	}
	missing := ready(v1alpha1.ReasonCredentialMissing).Message
	assert.Contains(t, missing, "Secret tracker does not exist, or has no key token")
	require.Equal(t, "502 CredentialMissing: "+missing, framework.Fetch(kept, me))

	secret := framework.TrackerSecret(w.namespace)
	w.Create(t, secret)
	changes("502 CredentialMissing: "+missing, framework.Robot)
	secret.StringData = map[string]string{"token": framework.TrackerToken + "2\n"}
	require.NoError(t, w.Client.Update(t.Context(), secret))
	changes(framework.Robot, `200 {"user":"robot2"}`)
	ready(v1alpha1.ReasonAvailable)

	_, err = w.Kubectl(t.Context(), "--namespace", w.namespace, "delete", "service,deployment", "--cascade=foreground", "--selector", v1alpha1.LabelEgressProxy)
	require.NoError(t, err)
	framework.Eventually(t, framework.PodTimeout, "a new proxy has the address and the authority of the old one", func(context.Context) (string, error) {
		return egress.Get(me), nil
	}, func(got string) bool { return got == `200 {"user":"robot2"}` })
}
