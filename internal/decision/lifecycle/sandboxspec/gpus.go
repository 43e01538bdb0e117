package sandboxspec

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// gpusNotPermitted returns why a class does not give a request its GPUs; empty if it does.
func gpusNotPermitted(class *v1alpha1.SandboxClassSpec, request Request) string {
	asked := request.Settings.GPUs
	switch {
	case asked == 0:
	case class.GPUs == nil:
		return fmt.Sprintf("settings.gpus is %d, but class %s has no GPUs: leave it out, or set the class's gpus, "+
			"as kubectl sandbox init --max-gpus does", asked, request.ClassRef.Name)
	case asked > class.GPUs.Max:
		return fmt.Sprintf("settings.gpus is %d, but class %s allows at most %d: ask for fewer, or raise its gpus.max",
			asked, request.ClassRef.Name, class.GPUs.Max)
	}
	return ""
}

// giveGPUs changes a Sandbox's shallow copy of its class. Such a pod is not reused, because it would hold its GPUs while
// it is free.
func giveGPUs(class *v1alpha1.SandboxClassSpec, count int32) {
	gpus := *resource.NewQuantity(int64(count), resource.DecimalSI)
	class.Resources = resized(class.Resources, class.GPUs.Resource, gpus)
	class.Resources.Requests[class.GPUs.Resource] = gpus
	class.Reuse = false
	if name := class.GPUs.RuntimeClassName; name != "" {
		class.RuntimeClassName = &name
	}
}
