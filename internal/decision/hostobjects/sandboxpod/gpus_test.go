package sandboxpod

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

func visibleGPUs(c corev1.Container) (values []string) {
	for _, variable := range c.Env {
		if variable.Name == v1alpha1.VisibleGPUs {
			values = append(values, variable.Value)
		}
	}
	return values
}

func TestPod_SeesNoGPUs_UnlessItsClassNamesThem(t *testing.T) {
	all := []v1alpha1.EnvVar{{Name: v1alpha1.VisibleGPUs, Value: "all"}}
	onRequest := &v1alpha1.ClassGPUs{Resource: "example.com/accelerator", Max: 1}
	limit := func(name corev1.ResourceName, count string) corev1.ResourceList {
		return corev1.ResourceList{name: resource.MustParse(count)}
	}
	for name, tt := range map[string]struct {
		gpus   *v1alpha1.ClassGPUs
		limits corev1.ResourceList
		env    []v1alpha1.EnvVar
		want   []string
	}{
		"a plain class":           {want: []string{"void"}},
		"another device":          {limits: limit("example.com/fuse", "1"), want: []string{"void"}},
		"another vendor's GPU":    {limits: limit("amd.com/gpu", "1"), want: []string{"void"}},
		"a limit of zero":         {limits: limit("nvidia.com/gpu", "0"), want: []string{"void"}},
		"none was requested":      {gpus: onRequest, want: []string{"void"}},
		"one was requested":       {gpus: onRequest, limits: limit(onRequest.Resource, "1")},
		"the class has a GPU":     {limits: limit("nvidia.com/mig-1g.5gb", "1")},
		"the class has a share":   {limits: limit("volcano.sh/vgpu-number", "1")},
		"the class has the value": {env: all, want: []string{"all"}},
	} {
		for network, egress := range map[string]*v1alpha1.SandboxEgress{"offline": nil, "with a Connection": {Env: all}} {
			t.Run(name+", "+network, func(t *testing.T) {
				class := fixture.Plain()
				class.GPUs, class.Resources.Limits, class.Env = tt.gpus, tt.limits, tt.env
				s := fixture.BoxOf(class)
				s.Spec.Egress = egress
				pod := Pod(s, "pod")
				Connect(pod, s, Network{ServerIP: "10.96.0.2", ProxyIP: "10.96.0.3"})

				assert.Equal(t, tt.want, visibleGPUs(pod.Spec.Containers[0]))
				if tt.want != nil {
					assert.Equal(t, []string{"void"}, visibleGPUs(pod.Spec.InitContainers[0]))
				}
			})
		}
	}
}
