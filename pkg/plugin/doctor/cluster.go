package doctor

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
)

const (
	oldestKubernetes = "1.34"
	everybody        = "system:authenticated"
	// manyServices is half the number from which their variables keep the pods of a namespace from starting.
	manyServices = 1000
	// fewAddresses is the number of free cluster IPs below which doctor warns.
	fewAddresses = 1000
)

// APIServerPorts are those at which the manifests' NetworkPolicies allow the Kubernetes API server.
var APIServerPorts = []int32{443, 6443, 8443, 16443}

func (d *doctor) kubernetes(ctx context.Context) (Check, error) {
	info, err := d.Discovery.ServerVersion()
	if err != nil {
		return Check{}, err
	}
	running, err := version.ParseGeneric(info.GitVersion)
	if err != nil {
		return Check{}, err
	}
	if running.LessThan(version.MustParseGeneric(oldestKubernetes)) {
		return failed(info.GitVersion+" is too old", "Upgrade the cluster to "+oldestKubernetes+" or later."), nil
	}
	settings := &corev1.ConfigMap{}
	err = d.Objects.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "extension-apiserver-authentication"}, settings)
	if client.IgnoreNotFound(err) != nil {
		return Check{}, err
	}
	if settings.Data["requestheader-client-ca-file"] == "" {
		return failed("the aggregation layer is not configured", "Start kube-apiserver with the flags --requestheader-* and --proxy-client-*."), nil
	}
	return passed("%s, with the aggregation layer", info.GitVersion), nil
}

// rbac asks whether a user without any role may enter sandboxes. Before the installation, it also tries a binding that some clusters refuse.
func (d *doctor) rbac(ctx context.Context) (Check, error) {
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		User: ownName + "-nobody", Groups: []string{everybody},
		ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "create", Resource: "pods", Subresource: "exec"},
	}}
	if err := d.Objects.Create(ctx, review); err != nil {
		return Check{}, err
	}
	if review.Status.Allowed {
		return failed("any user can exec into any pod, so tenants are not isolated", "Enable RBAC. On MicroK8s, run: microk8s enable rbac"), nil
	}
	check := passed("a user without a role is refused")
	if d.report.Installed {
		return check, nil
	}
	err := d.Objects.Create(ctx, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: d.Namespace, Name: ownName},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "system:discovery"},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: everybody}},
	}, client.DryRunAll)
	if err != nil && strings.Contains(err.Error(), everybody) {
		d.report.Values["bindAuthenticated"] = false
		check.Warning = "The cluster refuses bindings to " + everybody + ", so install with the chart and the values below."
		return check, nil
	}
	return check, err
}

// apiServerPort looks at the port behind the Service kubernetes, because most network plugins see a packet after kube-proxy has changed it.
func (d *doctor) apiServerPort(ctx context.Context) (Check, error) {
	var endpoints discoveryv1.EndpointSliceList
	err := d.Objects.List(ctx, &endpoints, client.InNamespace(metav1.NamespaceDefault), client.MatchingLabels{discoveryv1.LabelServiceName: "kubernetes"})
	if err != nil {
		return Check{}, err
	}
	if len(endpoints.Items) == 0 || len(endpoints.Items[0].Ports) == 0 || endpoints.Items[0].Ports[0].Port == nil {
		return skipped("the Service kubernetes has no endpoint with a port"), nil
	}
	port := *endpoints.Items[0].Ports[0].Port
	switch {
	case slices.Contains(APIServerPorts, port):
		return passed("%d, which the NetworkPolicies allow by default", port), nil
	case !d.report.Installed:
		d.report.Values["apiServerPorts"] = []int32{port}
		return passed("%d, which must be added to the NetworkPolicies", port), nil
	}
	var policies networkingv1.NetworkPolicyList
	if err := d.Objects.List(ctx, &policies, client.InNamespace(systemNamespace)); err != nil {
		return Check{}, err
	}
	check := passed("%d", port)
	if !namesEgressPort(policies.Items, port) { // some network plugins let pods reach it all the same
		d.report.Values["apiServerPorts"] = []int32{port}
		check.Warning = "No NetworkPolicy in " + systemNamespace + " allows it. If the server or the gateway does not start, add it to the chart's apiServerPorts."
	}
	return check, nil
}

func namesEgressPort(policies []networkingv1.NetworkPolicy, port int32) bool {
	for _, policy := range policies {
		for _, rule := range policy.Spec.Egress {
			if slices.ContainsFunc(rule.Ports, func(p networkingv1.NetworkPolicyPort) bool { return p.Port != nil && p.Port.IntVal == port }) {
				return true
			}
		}
	}
	return false
}

func (d *doctor) services(ctx context.Context) (Check, error) {
	var services corev1.ServiceList
	var ranges networkingv1.ServiceCIDRList
	var runtimes omniav1alpha1.AgentRuntimeList
	lists := []client.ObjectList{&services, &ranges}
	if d.report.Installed && d.report.Check(checkKinds).Result == Passed {
		lists = append(lists, &runtimes)
	}
	for _, list := range lists {
		if err := d.Objects.List(ctx, list); err != nil {
			return Check{}, err
		}
	}
	return judgeServices(services.Items, ranges.Items, runtimes.Items), nil
}

// judgeServices checks the two limits that come from each sandbox having a Service.
func judgeServices(services []corev1.Service, ranges []networkingv1.ServiceCIDR, runtimes []omniav1alpha1.AgentRuntime) Check {
	used, byNamespace, allowed := 0, map[string]int{}, map[string]int{}
	for _, service := range services {
		if _, err := netip.ParseAddr(service.Spec.ClusterIP); err == nil {
			used++
			byNamespace[service.Namespace]++
		}
	}
	for _, runtime := range runtimes {
		if runtime.SandboxesEnabled() {
			allowed[runtime.Namespace] += int(runtime.MaxConcurrent())
			byNamespace[runtime.Namespace] = max(byNamespace[runtime.Namespace], allowed[runtime.Namespace])
		}
	}
	free := addressesOf(ranges) - used
	check := passed("%d cluster IPs are free, and each sandbox takes one", free)
	switch {
	case len(ranges) == 0:
		check = skipped("the cluster does not publish its Service range")
	case free <= 0:
		return failed("no cluster IP is free, and each sandbox needs one", "Add a ServiceCIDR, or delete Services.")
	case free < fewAddresses:
		check.Warning = "For more sandboxes than that, add a ServiceCIDR."
	}
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		if count := byNamespace[namespace]; count >= manyServices {
			check.Warning = fmt.Sprintf(`Namespace %s has or allows %d Services. `+
				`From about 2,000 Services, their environment variables make other pods in the namespace fail with `+
				`"argument list too long": set enableServiceLinks: false in those pods. `+
				`Sandboxes of a class with gatewayOnly have no Service.`, namespace, count)
			break
		}
	}
	return check
}

// addressesOf returns how many cluster IPs there are. Ranges may overlap, and one of IPv6 counts as a million.
func addressesOf(ranges []networkingv1.ServiceCIDR) int {
	var prefixes []netip.Prefix
	for _, r := range ranges {
		for _, cidr := range r.Spec.CIDRs[:min(len(r.Spec.CIDRs), 1)] { // the second is of the other family
			if prefix, err := netip.ParsePrefix(cidr); err == nil {
				prefixes = append(prefixes, prefix)
			}
		}
	}
	slices.SortFunc(prefixes, func(a, b netip.Prefix) int { return a.Bits() - b.Bits() })
	count := 0
	for i, prefix := range prefixes {
		if !slices.ContainsFunc(prefixes[:i], prefix.Overlaps) {
			count += 1<<min(prefix.Addr().BitLen()-prefix.Bits(), 20) - 2
		}
	}
	return count
}
