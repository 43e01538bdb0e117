package doctor

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	restfake "k8s.io/client-go/rest/fake"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func all(changes ...func(*cluster)) func(*cluster) {
	return func(c *cluster) {
		for _, change := range changes {
			change(c)
		}
	}
}

func installed(c *cluster) {
	c.others = append(c.others, &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: systemNamespace, Name: serverName},
		Spec:       appsv1.StatefulSetSpec{Template: template()},
	})
}

// nodeProxy serves the configuration of the kubelet of node a, and forbids the request if that is empty.
type nodeProxy struct {
	discovery.DiscoveryInterface
	kubelet string
}

func (p nodeProxy) RESTClient() rest.Interface {
	serve := func(r *http.Request) (*http.Response, error) {
		if p.kubelet == "" || r.URL.Path != "/api/v1/nodes/a/proxy/configz" {
			return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody}, nil
		}
		body := strings.NewReader(`{"kubeletconfig": {` + p.kubelet + `}}`)
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(body)}, nil
	}
	return &restfake.RESTClient{NegotiatedSerializer: scheme.Codecs, Client: restfake.CreateHTTPClient(serve)}
}

func TestPlatform_WarnsOfKnownLimits_AndStillPasses(t *testing.T) {
	const quiet = "^$"
	kind := with(daemonSet("kindnet"))
	cilium := func(limit string, args ...string) func(*cluster) {
		return with(daemonSet("cilium", args...), daemonSet("cilium-envoy"), &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "cilium-config"},
			Data:       map[string]string{"api-rate-limit": limit},
		})
	}
	eks := func(compute string) func(*cluster) {
		return func(c *cluster) { c.node.Labels = map[string]string{"eks.amazonaws.com/compute-type": compute} }
	}
	sudo := &v1alpha1.ClassUser{Sudo: true}
	runtime := func(handler string, user *v1alpha1.ClassUser) func(*cluster) {
		class := &v1alpha1.SandboxClass{
			ObjectMeta: metav1.ObjectMeta{Namespace: "evals", Name: "shell"},
			Spec:       v1alpha1.SandboxClassSpec{FullRoot: true, RuntimeClassName: new("safe"), User: user},
		}
		runtimeClass := &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: "safe"}, Handler: handler}
		return all(with(class, runtimeClass), installed)
	}
	kubelet := func(config string) func(*cluster) { return func(c *cluster) { c.kubelet = config } }
	serial := kubelet(`"serializeImagePulls": true`)
	otherNodes := func(c *cluster) { c.nodeSelector = map[string]string{"pool": "other"} }
	forbid := func(list string) func(*cluster) { return func(c *cluster) { c.refuses[list] = `User "ann" cannot` } }
	for name, tt := range map[string]struct {
		change func(*cluster)
		want   string
	}{
		"a forbidden kubelet":      {with(), quiet},
		"kind":                     {all(kind, serial), `^kindnet allows all .*0 of 1 .*plugin\. Node a pulls one`},
		"kind, installed":          {all(kind, installed), "^kindnet allows all"},
		"forbidden DaemonSets":     {all(kind, forbid("DaemonSetList")), quiet},
		"Cilium":                   {cilium(""), `^Cilium limits [^.]* kube-system/cilium-config\.$`},
		"Cilium with a limit":      {cilium(`{"endpoint-create": "rate-limit:10/s"}`), quiet},
		"Cilium with a flag":       {cilium("", "--api-rate-limit=endpoint-create=rate-limit:10/s"), quiet},
		"Cilium, no ConfigMap":     {with(daemonSet("cilium")), quiet},
		"EKS Auto Mode":            {eks("auto"), "^Nodes of EKS Auto Mode have no user namespaces"},
		"EKS with other nodes":     {eks("hybrid"), quiet},
		"nodes that are not used":  {all(eks("auto"), serial, otherNodes), quiet},
		"sudo under gVisor":        {runtime("runsc", sudo), "^SandboxClass shell in namespace evals .*--allow-suid"},
		"root under gVisor":        {runtime("runsc", nil), quiet},
		"sudo under Kata":          {runtime("kata", sudo), quiet},
		"forbidden RuntimeClasses": {all(runtime("runsc", sudo), forbid("RuntimeClassList")), quiet},
		"parallel pulls":           {kubelet(`"serializeImagePulls": false`), quiet},
		"one parallel pull":        {kubelet(`"maxParallelImagePulls": 1`), "^Node a pulls one image"},
	} {
		check := examine(t, tt.change).Check("Platform")
		assert.Equal(t, Passed, check.Result, name)
		assert.Regexp(t, tt.want, check.Warning, name)
	}
}
