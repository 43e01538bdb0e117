package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// sampledKubelets is how many nodes are asked for their configuration.
	sampledKubelets = 5
	// kubeletTimeout keeps unreachable kubelets from using up the time of the whole check.
	kubeletTimeout = 5 * time.Second
)

// caveats returns a warning about the platform's known limits. They are only advice, so it leaves out whatever it
// cannot read.
func (d *doctor) caveats(ctx context.Context, all []corev1.Node) string {
	chosen := labels.SelectorFromSet(d.NodeSelector)
	nodes := slices.DeleteFunc(slices.Clone(all), func(node corev1.Node) bool {
		return !chosen.Matches(labels.Set(node.Labels)) || !isReadyLinux(&node)
	})
	warnings := append(d.networkCaveats(ctx), autoModeCaveat(nodes), d.gVisorCaveat(ctx), d.pullCaveat(ctx, nodes))
	return strings.Join(slices.DeleteFunc(warnings, func(warning string) bool { return warning == "" }), " ")
}

func (d *doctor) networkCaveats(ctx context.Context) []string {
	var sets appsv1.DaemonSetList
	if d.Objects.List(ctx, &sets) != nil {
		return nil
	}
	var warnings []string
	for _, set := range sets.Items {
		if set.Status.DesiredNumberScheduled == 0 {
			continue
		}
		switch set.Name {
		case "kindnet":
			warnings = append(warnings, fmt.Sprintf("kindnet allows all traffic on a node while its pod there is down "+
				"(%d of %d are ready): for untrusted code, use another network plugin.",
				set.Status.NumberReady, set.Status.DesiredNumberScheduled))
		case "cilium":
			warnings = append(warnings, d.ciliumCaveat(ctx, &set))
		}
	}
	return warnings
}

// ciliumCaveat is empty if an administrator has chosen a limit, in the agent's flags or in its ConfigMap.
func (d *doctor) ciliumCaveat(ctx context.Context, agent *appsv1.DaemonSet) string {
	config := &corev1.ConfigMap{}
	key := client.ObjectKey{Namespace: agent.Namespace, Name: "cilium-config"}
	if d.Objects.Get(ctx, key, config) != nil {
		return ""
	}
	limits := append(flagValues(&agent.Spec.Template.Spec, "--api-rate-limit"), config.Data["api-rate-limit"])
	if strings.Contains(strings.Join(limits, " "), "endpoint-create") {
		return ""
	}
	return "Cilium limits each node's rate of new pods: for bursts of sandboxes, use a pool, " +
		"or raise endpoint-create in api-rate-limit of ConfigMap " + key.String() + "."
}

func autoModeCaveat(nodes []corev1.Node) string {
	for _, node := range nodes {
		if node.Labels["eks.amazonaws.com/compute-type"] == "auto" {
			return "Nodes of EKS Auto Mode have no user namespaces by default: for classes that run as root, " +
				"raise user.max_user_namespaces in their NodeClass's advancedCompute.kernel.sysctl."
		}
	}
	return ""
}

// gVisorCaveat names a class that relies on sudo under gVisor. The API does not show which flags runsc has.
func (d *doctor) gVisorCaveat(ctx context.Context) string {
	var runtimes nodev1.RuntimeClassList
	if !d.report.Installed || d.Objects.List(ctx, &runtimes) != nil {
		return ""
	}
	var gVisor []string
	for _, runtime := range runtimes.Items {
		if strings.Contains(runtime.Handler, "runsc") || strings.Contains(runtime.Handler, "gvisor") {
			gVisor = append(gVisor, runtime.Name)
		}
	}
	if len(gVisor) == 0 {
		return ""
	}
	classes, _ := d.classesInUse(ctx, hasFullRoot) // a later check reports the error
	for _, class := range classes {
		hasSudo := class.spec.User != nil && class.spec.User.Sudo
		if hasSudo && slices.Contains(gVisor, ptr.Deref(class.spec.RuntimeClassName, "")) {
			return class.String() + " has user.sudo, which works under gVisor only if runsc has the flag --allow-suid."
		}
	}
	return ""
}

func (d *doctor) pullCaveat(ctx context.Context, nodes []corev1.Node) string {
	api := d.Discovery.RESTClient()
	if api == nil { // as with client-go's fake
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, kubeletTimeout)
	defer cancel()
	for _, node := range nodes[:min(len(nodes), sampledKubelets)] {
		var configz struct {
			Kubelet struct {
				Serialize   bool `json:"serializeImagePulls"`
				MaxParallel int  `json:"maxParallelImagePulls"`
			} `json:"kubeletconfig"`
		}
		body, err := api.Get().AbsPath("/api/v1/nodes", node.Name, "proxy/configz").DoRaw(ctx)
		if err != nil || json.Unmarshal(body, &configz) != nil {
			continue
		}
		if configz.Kubelet.Serialize || configz.Kubelet.MaxParallel == 1 {
			return "Node " + node.Name + " pulls one image at a time: if your sandboxes use many images, " +
				"set its kubelet's serializeImagePulls to false and maxParallelImagePulls above 1."
		}
	}
	return ""
}
