package doctor

import (
	"context"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// platform is a kind of cluster. Any one of its marks identifies it.
type platform struct {
	name string
	// The marks: an API group, a label of a node, and the beginning of a node's name, provider ID or operating system.
	group, label, node, provider, system string
	// emptyGroup is an API group that identifies it only while there is no node.
	emptyGroup string
	// value is a chart value that must be true there, and flag is the server's flag that it sets.
	value, flag string
	// addsNodes is true if the cluster has no node until a pod needs one.
	addsNodes bool
}

var platforms = []platform{
	{name: "OpenShift", group: "security.openshift.io", value: "openShift", flag: "--egress-any-user"},
	{name: "GKE Autopilot", node: "gk3-", emptyGroup: "auto.gke.io", value: "reserveDisk", flag: "--reserve-disk", addsNodes: true},
	{name: "GKE", label: "cloud.google.com/gke-nodepool"},
	{name: "EKS", group: "vpcresources.k8s.aws", label: "eks.amazonaws.com/nodegroup"},
	{name: "AKS", label: "kubernetes.azure.com/cluster"},
	{name: "kind", provider: "kind://"},
	{name: "k3s", provider: "k3s://"},
	{name: "minikube", label: "minikube.k8s.io/name"},
	{name: "MicroK8s", label: "microk8s.io/cluster"},
	{name: "Bottlerocket", system: "Bottlerocket"},
	{name: "Talos", system: "Talos"},
	{name: "Karpenter", group: "karpenter.sh", addsNodes: true},
	{name: "Istio", group: "security.istio.io"},
	{name: "Linkerd", group: "policy.linkerd.io"},
}

func (p platform) matches(groups []metav1.APIGroup, nodes []corev1.Node) bool {
	begins := func(text, prefix string) bool { return prefix != "" && strings.HasPrefix(text, prefix) }
	serves := func(name string) bool {
		return name != "" && slices.ContainsFunc(groups, func(group metav1.APIGroup) bool { return group.Name == name })
	}
	marked := func(node corev1.Node) bool {
		return node.Labels[p.label] != "" || begins(node.Name, p.node) || begins(node.Spec.ProviderID, p.provider) ||
			begins(node.Status.NodeInfo.OSImage, p.system)
	}
	return serves(p.group) || len(nodes) == 0 && serves(p.emptyGroup) || slices.ContainsFunc(nodes, marked)
}

func (d *doctor) platform(ctx context.Context) (Check, error) {
	groups, err := d.Discovery.ServerGroups()
	if err != nil {
		return Check{}, err
	}
	var nodes corev1.NodeList
	if err := d.Objects.List(ctx, &nodes); err != nil {
		return Check{}, err
	}
	ready := 0
	for _, node := range nodes.Items {
		if isReadyLinux(&node) {
			ready++
		}
	}
	var names []string
	hasNodes := ready > 0
	for _, p := range platforms {
		if !p.matches(groups.Groups, nodes.Items) {
			continue
		}
		names = append(names, p.name)
		hasNodes = hasNodes || p.addsNodes
		if p.value == "" || len(d.serverFlag(p.flag)) > 0 {
			continue
		}
		d.report.Values[p.value] = true
		if d.report.Installed {
			return failed("the server is not set up for "+p.name, "Set the chart's "+p.value+"=true."), nil
		}
	}
	if !hasNodes {
		return failed("no Linux node is ready for pods", "Add or uncordon one: kubectl get nodes"), nil
	}
	check := passed("Linux nodes ready: %d", ready)
	if len(names) > 0 {
		check.Message = strings.Join(names, ", ") + "; " + check.Message
	}
	check.Warning = d.caveats(ctx, nodes.Items)
	return check, nil
}

func isReadyLinux(node *corev1.Node) bool {
	return hostobjects.NodeOf(node).Ready && node.Status.NodeInfo.OperatingSystem == "linux"
}

// policyAgents are parts of the names of DaemonSets that enforce NetworkPolicy.
var policyAgents = []string{
	"calico-node", "canal", "cilium", "anetd", "antrea", "kube-router", "ovnkube", "kube-ovn", "azure-npm", "kindnet", "network-policies",
}

// networkPlugin can only recognise a plugin. To prove that it works takes pods, whose images come with the installation.
func (d *doctor) networkPlugin(ctx context.Context) (Check, error) {
	var sets appsv1.DaemonSetList
	if err := d.Objects.List(ctx, &sets); err != nil {
		return Check{}, err
	}
	check := skipped("no known network plugin was found among the DaemonSets; after the installation, doctor tests enforcement with a sandbox")
	for _, set := range sets.Items {
		switch {
		case set.Status.DesiredNumberScheduled == 0:
		case enforcesPolicy(&set):
			return passed("DaemonSet %s/%s can enforce NetworkPolicy; after the installation, doctor tests that", set.Namespace, set.Name), nil
		case set.Name == "aws-node":
			check = failed("Amazon's VPC CNI runs without NetworkPolicy", `Configure the add-on vpc-cni with {"enableNetworkPolicy": "true"}.`)
		case strings.Contains(set.Name, "flannel"):
			check = failed("Flannel does not enforce NetworkPolicy", "Add a plugin that does, such as kube-network-policies, Calico or Cilium.")
		}
	}
	return check, nil
}

func enforcesPolicy(set *appsv1.DaemonSet) bool {
	isAgent := func(name string) bool {
		return slices.ContainsFunc(policyAgents, func(agent string) bool { return strings.Contains(name, agent) })
	}
	return isAgent(set.Name) || slices.ContainsFunc(set.Spec.Template.Spec.Containers, func(c corev1.Container) bool {
		return isAgent(c.Name) || slices.Contains(c.Args, "--enable-network-policy=true")
	})
}
