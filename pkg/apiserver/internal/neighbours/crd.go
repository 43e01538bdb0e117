package neighbours

import (
	"context"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/discovery"
	"k8s.io/klog/v2"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
)

// logMissingCRDs logs whether the host cluster lacks Omnia's CRDs, or has one without AgentRuntime's spec.sandbox. The host drops an unknown field
// when a runtime is written, so every sandbox would be refused as disabled.
func (r *Reader) logMissingCRDs(ctx context.Context) {
	log := klog.FromContext(ctx)
	document, err := r.openAPI()
	hasSandbox := false
	if document != nil {
		hasSandbox, err = knowsSandbox(document)
	}
	switch {
	case err != nil:
		log.Error(err, "Checking the host cluster's Omnia CRDs")
	case document == nil:
		log.Info("The host cluster has no Omnia CRDs: install Omnia, or apply manifests/omnia-crds. Until then nothing can be acquired", "group", omniav1alpha1.GroupName)
	case !hasSandbox:
		log.Info("The host cluster's AgentRuntime CRD has no spec.sandbox, so the field is dropped when a runtime is written: update Omnia to a version that has it", "group", omniav1alpha1.GroupName)
	}
}

// openAPI reads the OpenAPI document of Omnia's kinds; nil if the host cluster does not have them.
func (r *Reader) openAPI() ([]byte, error) {
	client, err := discovery.NewDiscoveryClientForConfig(r.host.GetConfig())
	if err != nil {
		return nil, err
	}
	paths, err := client.OpenAPIV3().Paths()
	if group, found := paths["apis/"+omniav1alpha1.SchemeGroupVersion.String()]; found {
		return group.Schema(runtime.ContentTypeJSON)
	}
	return nil, err
}

// schema is the part of an OpenAPI schema that is needed here.
type schema struct {
	Properties       map[string]schema `json:"properties"`
	PreservesUnknown bool              `json:"x-kubernetes-preserve-unknown-fields"`
	Kinds            []struct {
		Kind string `json:"kind"`
	} `json:"x-kubernetes-group-version-kind"`
}

// knowsSandbox says whether AgentRuntime has a spec.sandbox in an OpenAPI v3 document, or preserves unknown fields.
func knowsSandbox(document []byte) (bool, error) {
	var parsed struct {
		Components struct {
			Schemas map[string]schema `json:"schemas"`
		} `json:"components"`
	}
	if err := json.Unmarshal(document, &parsed); err != nil {
		return false, fmt.Errorf("parsing OpenAPI: %w", err)
	}
	for _, s := range parsed.Components.Schemas {
		if len(s.Kinds) == 1 && s.Kinds[0].Kind == "AgentRuntime" {
			spec := s.Properties["spec"]
			_, named := spec.Properties["sandbox"]
			return named || spec.PreservesUnknown, nil
		}
	}
	return false, nil
}
