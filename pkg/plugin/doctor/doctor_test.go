package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/version"
	fakediscovery "k8s.io/client-go/discovery/fake"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/doctortest"
)

// cluster imitates what the API of a platform shows. test/suites/doctor runs doctor on a real cluster.
type cluster struct {
	version      string
	groups       []string
	omniaSpec    string
	port         int32
	node         corev1.Node
	class        storagev1.StorageClass
	aggregatorCA string
	others       []client.Object
	allowsAll    bool
	refuses      map[string]string // by kind
	storageClass string
	nodeSelector map[string]string
	kubelet      string // the fields of its configuration, in JSON
}

func examine(t *testing.T, change func(*cluster)) (report Report) {
	c := &cluster{
		version: "v1.35.1-gke.100", groups: []string{omniav1alpha1.SchemeGroupVersion.String()}, port: 443, aggregatorCA: "PEM", refuses: map[string]string{},
		node: corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Status: corev1.NodeStatus{
			NodeInfo:   corev1.NodeSystemInfo{OperatingSystem: "linux"},
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		}},
		class: storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{
			Name: "disk", Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"},
		}},
	}
	change(c)
	served := &fakediscovery.FakeDiscovery{Fake: &clienttesting.Fake{}, FakedServerVersion: &version.Info{GitVersion: c.version}}
	for _, group := range c.groups {
		served.Resources = append(served.Resources, &metav1.APIResourceList{GroupVersion: group})
	}
	synctest.Test(t, func(t *testing.T) {
		var err error
		report, err = Run(t.Context(), Config{
			Options: Options{Timeout: 10 * time.Second, StorageClass: c.storageClass, NodeSelector: c.nodeSelector},
			Objects: c.client(t), Namespace: "default",
			Discovery: nodeProxy{&doctortest.Discovery{FakeDiscovery: served, Spec: c.omniaSpec}, c.kubelet},
			Progress:  func(string) {}, Done: func(Check) {},
		})
		require.NoError(t, err)
	})
	return report
}

func (c *cluster) client(t *testing.T) client.Client {
	kinds := runtime.NewScheme()
	require.NoError(t, errors.Join(scheme.AddToScheme(kinds), apiregistrationv1.AddToScheme(kinds), omniav1alpha1.AddToScheme(kinds),
		v1alpha1.AddToScheme(kinds)))
	create := func(_ context.Context, _ client.WithWatch, object client.Object, options ...client.CreateOption) error {
		if review, ok := object.(*authorizationv1.SubjectAccessReview); ok {
			review.Status.Allowed = c.allowsAll
			return nil
		}
		assert.Contains(t, options, client.DryRunAll, "nothing is changed")
		if why := c.refuses[reflect.TypeOf(object).Elem().Name()]; why != "" {
			return apierrors.NewForbidden(corev1.Resource("objects"), object.GetName(), errors.New(why))
		}
		return nil
	}
	list := func(ctx context.Context, from client.WithWatch, into client.ObjectList, opts ...client.ListOption) error {
		if why := c.refuses[reflect.TypeOf(into).Elem().Name()]; why != "" {
			return apierrors.NewForbidden(corev1.Resource("objects"), "", errors.New(why))
		}
		return from.List(ctx, into, opts...)
	}
	funcs := interceptor.Funcs{Create: create, List: list}
	return fake.NewClientBuilder().WithScheme(kinds).WithInterceptorFuncs(funcs).WithObjects(c.others...).WithObjects(
		&c.node, &c.class,
		&corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "extension-apiserver-authentication"},
			Data:       map[string]string{"requestheader-client-ca-file": c.aggregatorCA},
		},
		&discoveryv1.EndpointSlice{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "kubernetes", Labels: map[string]string{discoveryv1.LabelServiceName: "kubernetes"}},
			Ports:      []discoveryv1.EndpointPort{{Port: &c.port}},
		}).Build()
}

func with(objects ...client.Object) func(*cluster) {
	return func(c *cluster) { c.others = objects }
}

func template(args ...string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Args: args}}}}
}

func daemonSet(name string, args ...string) *appsv1.DaemonSet {
	return &appsv1.DaemonSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: name},
		Spec:       appsv1.DaemonSetSpec{Template: template(args...)}, Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: 1},
	}
}

func warden(resource string) *admissionv1.ValidatingWebhookConfiguration {
	return &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "warden"}, Webhooks: []admissionv1.ValidatingWebhook{{
		Name: "warden.example.com", ClientConfig: admissionv1.WebhookClientConfig{URL: ptr.To("https://localhost:5443/webhook")},
		Rules: []admissionv1.RuleWithOperations{{Rule: admissionv1.Rule{APIGroups: []string{"*"}, Resources: []string{resource}}}},
	}}}
}

func TestBeforeTheInstallation_TheValuesFitThePlatform(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*cluster)
		values string
	}{
		"with Omnia":             {with(), `{}`},
		"without Omnia":          {func(c *cluster) { c.groups = nil }, `{"crds":true}`},
		"OpenShift":              {func(c *cluster) { c.groups = append(c.groups, "security.openshift.io/v1") }, `{"openShift":true}`},
		"GKE Standard":           {func(c *cluster) { c.groups = append(c.groups, "auto.gke.io/v1") }, `{}`},
		"GKE Autopilot":          {func(c *cluster) { c.node.Name = "gk3-shop-pool-1" }, `{"reserveDisk":true}`},
		"GKE, limiting bindings": {func(c *cluster) { c.refuses["RoleBinding"] = "not to system:authenticated" }, `{"bindAuthenticated":false}`},
		"Warden, for all kinds":  {with(warden("*")), `{"ignoredWebhooks":["warden.example.com"]}`},
		"Warden, for pods":       {with(warden("pods")), `{}`},
		"EKS":                    {with(daemonSet("aws-node", "--enable-network-policy=true")), `{}`},
		"EKS with Calico":        {with(daemonSet("aws-node"), daemonSet("calico-node")), `{}`},
		"minikube":               {func(c *cluster) { c.port = 8443 }, `{}`},
		"another port":           {func(c *cluster) { c.port = 7443 }, `{"apiServerPorts":[7443]}`},
		"a named StorageClass":   {func(c *cluster) { c.class.Annotations, c.storageClass = nil, "disk" }, `{"storage":{"className":"disk"}}`},
	} {
		report := examine(t, tt.change)
		values, err := json.Marshal(report.Values)
		require.NoError(t, err)
		assert.JSONEq(t, tt.values, string(values), name)
		assert.Zero(t, report.Count(Failed), "%s: %+v", name, report)
	}
}

func TestOneThingIsWrong_OneCheckFails_WithCauseAndRemedy(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: systemNamespace, Name: serverName, Labels: map[string]string{labelName: serverName}}
	server := &appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Template: template()}}
	pod := func(state corev1.ContainerState) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: meta, Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{State: state}}}}
	}
	warning := func(kind, reason, message string) *corev1.Event {
		return &corev1.Event{
			ObjectMeta: meta, InvolvedObject: corev1.ObjectReference{Kind: kind, Name: serverName}, Type: "Warning", Reason: reason, Message: message,
		}
	}
	noImage := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "401"}}
	crashed := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: "starting\nunknown flag\n"}}
	for want, change := range map[string]func(*cluster){
		"^Kubernetes: v1.33.9 is too old.*1.34":      func(c *cluster) { c.version = "v1.33.9" },
		"^Kubernetes: the aggregation layer":         func(c *cluster) { c.aggregatorCA = "" },
		"^RBAC: .*microk8s enable rbac":              func(c *cluster) { c.allowsAll = true },
		"^Platform: no Linux node":                   func(c *cluster) { c.node.Spec.Unschedulable = true },
		"^NetworkPolicy: .*enableNetworkPolicy":      with(daemonSet("aws-node", "--enable-network-policy=false")),
		"^NetworkPolicy: Flannel":                    with(daemonSet("kube-flannel-ds")),
		"^Storage: there is no default":              func(c *cluster) { c.class.Annotations = nil },
		"^Storage: .*typo.* not found":               func(c *cluster) { c.storageClass = "typo" },
		"^Admission: .*needs a team.*allPods.labels": func(c *cluster) { c.refuses["Pod"] = "needs a team" },
		"^Admission: .*cluster administrator":        func(c *cluster) { c.refuses["Pod"] = `User "ann" cannot create` },

		"^Server: the APIService exists":         with(&apiregistrationv1.APIService{ObjectMeta: metav1.ObjectMeta{Name: apiServiceName}}),
		"^Server: .*has no pod":                  with(server),
		"^Server: needs a team.*allPods":         with(server, warning("StatefulSet", "FailedCreate", "needs a team")),
		"^Server: .*no disks.*storage.className": with(server, pod(corev1.ContainerState{}), warning("PersistentVolumeClaim", "", "no disks")),
		"^Server: .*is not ready: unknown flag ": with(server, pod(crashed)),
		"^Images: .*401.*imagePullSecrets":       with(server, pod(noImage)),
	} {
		failures := slices.DeleteFunc(examine(t, change).Checks, func(check Check) bool { return check.Result != Failed })
		if assert.Len(t, failures, 1, want) {
			assert.Regexp(t, want, fmt.Sprint(failures[0].Name, ": ", failures[0].Message, " ", failures[0].Remedy))
		}
	}
}

func TestServices_WarnOfLargeNamespaces_AndOfASmallRange(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: "agents"}
	judge := func(services int, maxConcurrent int32, cidrs ...string) string {
		var ranges []networkingv1.ServiceCIDR
		for _, cidr := range cidrs {
			ranges = append(ranges, networkingv1.ServiceCIDR{Spec: networkingv1.ServiceCIDRSpec{CIDRs: []string{cidr}}})
		}
		agent := omniav1alpha1.AgentRuntime{ObjectMeta: meta}
		agent.Spec.Sandbox = &omniav1alpha1.AgentRuntimeSandbox{Enabled: true, MaxConcurrent: &maxConcurrent}
		existing := slices.Repeat([]corev1.Service{{ObjectMeta: meta, Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.1"}}}, services)
		check := judgeServices(existing, ranges, []omniav1alpha1.AgentRuntime{agent, agent})
		return fmt.Sprintf("%s %s|%s", check.Result, check.Message, check.Warning)
	}
	assert.Regexp(t, `^Passed 64535 .*\|$`, judge(999, 10, "10.96.1.0/24", "10.96.0.0/16"))
	assert.Regexp(t, "^Passed .*agents has or allows 1000 .*enableServiceLinks", judge(1000, 10, "fd00::/64"))
	assert.Regexp(t, "^Passed .*agents has or allows 3000 ", judge(1, 1500, "10.96.0.0/16"))
	assert.Regexp(t, "^Passed 250 .*add a ServiceCIDR", judge(4, 10, "10.96.0.0/24"))
	assert.Regexp(t, "^Failed no cluster IP", judge(254, 10, "10.96.0.0/24"))
}

func TestFlagValues_AllForms(t *testing.T) {
	pod := template("--a=1=2", "--a", "3", "--ab=4", "--a", "--b").Spec
	assert.Equal(t, []string{"1=2", "3", ""}, flagValues(&pod, "--a"))
}

func TestOmniasKinds_NeedTheFieldsForSandboxes(t *testing.T) {
	for spec, missing := range map[string]string{
		doctortest.WithoutSandboxes:                      "lack spec.sandbox of AgentRuntime and spec.sandboxes of ToolRegistry,",
		`{"properties": {"sandbox": {}}}`:                "lack spec.sandboxes of ToolRegistry,",
		`{"x-kubernetes-preserve-unknown-fields": true}`: "",
	} {
		check := examine(t, func(c *cluster) { c.omniaSpec = spec }).Check(checkKinds)
		assert.Equal(t, missing == "", check.Result == Passed, check)
		assert.Contains(t, check.Message, missing)
	}
}
