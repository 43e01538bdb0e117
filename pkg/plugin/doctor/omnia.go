package doctor

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/openapi"
	"k8s.io/client-go/openapi3"
	"k8s.io/kube-openapi/pkg/validation/spec"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
)

// AddOmniaFields is the remedy for what MissingOmniaFields reports.
const AddOmniaFields = "Upgrade Omnia to a version with sandbox support, or copy the schemas of these fields from " +
	"omnia-crds.yaml into its CRDs. Do not apply that file over them."

// omniaSchemas is the prefix that kube-apiserver gives the OpenAPI schemas of Omnia's kinds.
const omniaSchemas = "ai.altairalabs.omnia.v1alpha1."

func (d *doctor) omniaKinds(ctx context.Context) (Check, error) {
	_, err := d.Discovery.ServerResourcesForGroupVersion(omniav1alpha1.SchemeGroupVersion.String())
	switch {
	case apierrors.IsNotFound(err):
		d.report.Values["crds"] = true
		if d.report.Installed {
			return failed("Omnia's CRDs are not installed", "Apply omnia-crds.yaml, or set the chart's crds=true."), nil
		}
		return passed("Omnia is not installed, so the installation must add its CRDs"), nil
	case err != nil:
		return Check{}, err
	}
	return d.await(ctx, func() (Check, bool, error) {
		missing, err := MissingOmniaFields(d.Discovery.OpenAPIV3())
		switch {
		case err != nil: // the schema of a new CRD is published a moment after its kind
			return failed(err.Error(), "Check that the CRDs are established, and run doctor again."), false, nil
		case missing != "":
			return failed(missing, AddOmniaFields), true, nil
		}
		return passed("the cluster serves %s, with the fields for sandboxes", omniav1alpha1.SchemeGroupVersion), true, nil
	})
}

// MissingOmniaFields says which fields for sandboxes the cluster's CRDs lack, so that kube-apiserver would drop them. It
// is empty if they have all. It reads the published schemas, because every user may, unlike the CRDs themselves.
func MissingOmniaFields(published openapi.Client) (string, error) {
	document, err := openapi3.NewRoot(published).GVSpec(omniav1alpha1.SchemeGroupVersion)
	if err != nil {
		return "", fmt.Errorf("reading the schemas of Omnia's kinds: %w", err)
	}
	var missing []string
	for _, needed := range []struct{ kind, field string }{{"AgentRuntime", "sandbox"}, {"ToolRegistry", "sandboxes"}} {
		if document.Components == nil || !keeps(document.Components.Schemas[omniaSchemas+needed.kind], "spec", needed.field) {
			missing = append(missing, fmt.Sprintf("spec.%s of %s", needed.field, needed.kind))
		}
	}
	if len(missing) == 0 {
		return "", nil
	}
	return "the cluster's CRDs lack " + strings.Join(missing, " and ") + ", so nothing can get a sandbox", nil
}

// keeps reports whether an object of a schema, which may be nil, keeps the field at a path.
func keeps(schema *spec.Schema, path ...string) bool {
	if schema == nil || len(path) == 0 {
		return schema != nil
	}
	if property, declared := schema.Properties[path[0]]; declared {
		return keeps(&property, path[1:]...)
	}
	preserves, _ := schema.Extensions.GetBool("x-kubernetes-preserve-unknown-fields")
	return preserves
}
