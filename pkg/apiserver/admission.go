package apiserver

import (
	"context"
	"fmt"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/policy/mutating"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/discovery"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/policyparams"
)

// serviceAccountName is the name that the manifests and the chart give the server's ServiceAccount.
const serviceAccountName = "sandbox-apiserver"

func (o *Options) admissionInitializers(c *genericapiserver.RecommendedConfig) ([]admission.PluginInitializer, error) {
	initializer, err := policyparams.NewInitializer(c.ClientConfig, c.SharedInformerFactory, o.Namespace+":"+serviceAccountName)
	return []admission.PluginInitializer{initializer}, err
}

// fitAdmissionToHost leaves out the admission plugin MutatingAdmissionPolicy if the host cluster does not serve its kind in v1, as before Kubernetes
// 1.36. The plugin would wait for the policies for ever, and refuse every write meanwhile.
func (o *Options) fitAdmissionToHost(ctx context.Context) error {
	config, err := o.hostConfig()
	if err != nil {
		return err
	}
	host, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return fmt.Errorf("making a client of the host cluster: %w", err)
	}
	served, err := host.ServerResourcesForGroupVersionWithContext(ctx, admissionregistrationv1.SchemeGroupVersion.String())
	if err != nil {
		return fmt.Errorf("asking which admission policies the host cluster has: %w", err)
	}
	if !slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool { return r.Name == "mutatingadmissionpolicies" }) {
		klog.FromContext(ctx).Info("Leaving out an admission plugin whose kind the host cluster lacks. Restart the server once the cluster has it",
			"plugin", mutating.PluginName)
		o.Generic.Admission.DefaultOffPlugins.Insert(mutating.PluginName)
	}
	return nil
}
