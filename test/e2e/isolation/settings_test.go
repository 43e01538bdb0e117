package isolation

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// The outside is two registries for TestImagePatterns. Only the first has images that the class permits.
	patternPort, otherPort = "5004", "5005"
	patternRegistry        = framework.OutsideHost + ":" + patternPort
	// permittedImage is another name of machineImage.
	permittedImage = patternRegistry + "/team-a/machine:dev"
)

func TestImagePatterns_AnyOtherImage_IsRefused(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, map[string]change{"choosing": func(s *v1alpha1.SandboxClassSpec) {
		asFullRoot(s)
		s.AllowedSettings = &v1alpha1.AllowedSettings{Images: []string{patternRegistry + "/team-a/*"}}
	}})
	p, answers := prove(t, "images: a request for one outside of the class's patterns is refused"), map[string]string{}
	refusal := func(class, image string) string {
		_, err := w.asksFor(class, token(), &v1alpha1.SandboxSettings{Image: image})
		return string(apierrors.ReasonForError(err))
	}
	for _, image := range []string{
		registryImage(patternPort), // it is on the node
		patternRegistry + "/team-ab/machine:dev",
		patternRegistry + "/team-a:dev",
		patternRegistry + "/team-b/team-a/machine:dev",
		patternRegistry + "/team-a/../attacker:dev",
		patternRegistry + "0/team-a/machine:dev",
		framework.OutsideHost + ":" + otherPort + "/team-a/machine:dev",
		framework.OutsideHost + ":" + otherPort + "/" + permittedImage,
	} {
		answers[image] = refusal("choosing", image)
	}
	answers["a class without patterns"] = refusal(fullRoot, permittedImage)
	p.refused("requests", "^"+string(v1alpha1.StatusReasonSettingNotPermitted)+"|^Invalid", answers)

	s := w.boundWith("choosing", "permitted", &v1alpha1.SandboxSettings{Image: permittedImage})
	p.controlled(s.pod.Spec.Containers[0].Image == permittedImage, "a permitted image runs")
	asked := w.asked(patternPort) + w.asked(otherPort)
	p.attempted(asked == 0, "the registries are asked %d times", asked)
	_, err := w.asksFor("choosing", "absent", &v1alpha1.SandboxSettings{Image: patternRegistry + "/team-a/absent:dev"})
	require.NoError(t, err)
	asked = framework.Eventually(t, framework.PodTimeout, "the registry is asked", func(context.Context) (int, error) {
		return w.asked(patternPort), nil
	}, func(asked int) bool { return asked > 0 })
	p.controlled(true, "for a permitted one that is not on the node, %d times", asked)
}

func TestRequestedSize_HoldsAsFullRoot(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, map[string]change{"sized": func(s *v1alpha1.SandboxClassSpec) {
		asFullRoot(s)
		s.AllowedSettings = &v1alpha1.AllowedSettings{MaxCPU: new(size("1")), MaxMemory: new(size("256Mi")), MaxDisk: new(size("1Gi"))}
	}})
	largest := &v1alpha1.SandboxSettings{CPU: new(size("1")), Memory: new(size("256Mi")), Disk: new(size("1Gi"))}
	large := w.boundWith("sized", "large", largest)
	little := w.boundWith("sized", "little", &v1alpha1.SandboxSettings{Memory: new(size("64Mi"))})
	small := w.boundWith("sized", "small", &v1alpha1.SandboxSettings{Disk: new(size("64Mi"))})

	p, answers := prove(t, "size: a request for more than the class permits is refused"), map[string]string{}
	for name, settings := range map[string]*v1alpha1.SandboxSettings{
		"cpu": {CPU: new(size("1001m"))}, "memory": {Memory: new(size("257Mi"))}, "disk": {Disk: new(size("1025Mi"))},
	} {
		_, err := w.asksFor("sized", name, settings)
		answers[name] = string(apierrors.ReasonForError(err))
	}
	p.refused("requests", "^"+string(v1alpha1.StatusReasonSettingNotPermitted), answers)
	p.controlled(framework.Bound(large.claim), "the largest that it permits is Bound")

	p = prove(t, "size: full root is killed beyond the memory that was requested")
	allocate := func(s *sandbox) error {
		_, err := w.Shell(t.Context(), s.pod, "/", "/attacker allocate 128Mi")
		return err
	}
	p.attempted(strings.Contains(fmt.Sprint(allocate(little)), "exit code 137"), "128Mi with a limit of 64Mi: killed")
	p.controlled(allocate(large) == nil, "with a limit of 256Mi: used")

	p = prove(t, "size: full root cannot write much more than the disk that was requested")
	_, err := w.Shell(t.Context(), small.pod, "/", "cat /dev/zero >/bin/large")
	p.attempted(strings.Contains(fmt.Sprint(err), "exit code 137"), "endless output with a disk of 64Mi: killed")
	p.allowed("80Mi with a disk of 1Gi", large.try([]string{"fill", "/bin", "80Mi"})[0])
}

func TestNoNetwork_NothingOfItsClassIsReached(t *testing.T) {
	t.Parallel()
	// Any class permits the setting, so one has full root, and the other not even a tool server.
	w := newFullRootWorld(t, map[string]change{
		"connected": func(s *v1alpha1.SandboxClassSpec) {
			asFullRoot(s)
			framework.Requires("tracker")(s)
		},
		"serviced": func(s *v1alpha1.SandboxClassSpec) {
			s.Egress = &v1alpha1.Egress{DNS: true, AllowedServices: []v1alpha1.AllowedService{{Name: "mirror"}}}
		},
	})
	mirror, behind := service(w.namespace, "mirror", app("mirror"), port(80, intstr.FromInt32(8080))), w.serving(w.namespace, "mirror")
	w.Create(t, mirror, framework.TrackerSecret(w.namespace), shared.tracker.Connection(w.namespace),
		framework.MakePool(w.namespace, runtimeName, "connected", 1), framework.MakePool(w.namespace, runtimeName, "serviced", 1))
	pooled := map[string]bool{}
	for _, free := range w.FreeSandboxes(t, w.namespace, 2) {
		pooled[free.Status.PodName] = true
	}

	p := prove(t, "noNetwork: it gets no sandbox of a pool that has a network")
	acquire := func(class string) (offline, online *sandbox) {
		offline = w.boundWith(class, "offline", &v1alpha1.SandboxSettings{NoNetwork: true})
		online = w.bound(class, "online")
		p.attempted(!pooled[offline.pod.Name], "%s gets a new pod", class)
		p.controlled(pooled[online.pod.Name], "the next request, without it, gets the pool's")
		return offline, online
	}
	offline, online := acquire("serviced")
	offline.lacks(online, []target{
		dns("noNetwork: DNS, the resolver's Service over UDP", "udp", shared.resolverIP+":53"),
		dns("noNetwork: DNS, the resolver's pod over TCP", "tcp", shared.resolver.Status.PodIP+":53"),
		tcp("noNetwork: a Service of its class", mirror.Spec.ClusterIP+":80"),
		tcp("noNetwork: that Service's pod", behind.Status.PodIP+":8080"),
	})

	offline, online = acquire("connected")
	egress, err := w.EgressOf(t.Context(), online.pod, "sandbox-tools")
	require.NoError(t, err)
	proxy := []target{
		tcp("noNetwork: the proxy of its class's Connections", egress.Proxy),
		tcp("noNetwork: a pod of that proxy", proxyPortOf(&egress.Replicas[0])),
	}
	offline.lacks(online, proxy)
	online.shut(t, []target{tcp("full root, Connections: not around the proxy", framework.OutsideHost+":443")})

	p = prove(t, "noNetwork: the proxy does not serve it, even with a policy that opens it")
	w.open()
	w.until(true, offline.source(), proxy)
	network, err := framework.NetworkOf(offline.pod, "sandbox-tools")
	require.NoError(t, err)
	said := (&framework.Egress{Network: network, Proxy: egress.Proxy}).Get("http://" + tracker + "/public/me")
	p.refused("request", "^403 UnknownSource", map[string]string{"noNetwork": said})
	p.passed("a sandbox of the same class with its network", egress.Get(public))
}

func proxyPortOf(pod *corev1.Pod) string {
	return net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(rules.ProxyPort))
}

// lacks proves that a sandbox reaches none of the targets, which another one of its class reaches.
func (s *sandbox) lacks(other *sandbox, targets []target) {
	s.t.Helper()
	controls := s.until(true, other.source(), targets)
	for i, p := range s.unreached(s.t, targets) {
		p.allowed("in a sandbox of the same class with its network", controls[i])
	}
}
