// Package doctortest has a fake discovery client that also publishes the schemas of Omnia's kinds.
package doctortest

import (
	"cmp"
	"fmt"

	"k8s.io/client-go/discovery/fake"
	"k8s.io/client-go/openapi"
	"k8s.io/client-go/openapi/openapitest"
)

// WithoutSandboxes is the spec of Omnia's kinds in a version that has no sandboxes.
const WithoutSandboxes = `{"properties": {"toolRegistryRef": {}, "handlers": {}}}`

// Discovery is client-go's fake, which has no OpenAPI.
type Discovery struct {
	*fake.FakeDiscovery
	// Spec is the schema of the spec of both AgentRuntime and ToolRegistry. By default it has the fields for sandboxes.
	Spec string
}

// OpenAPIV3 publishes Spec.
func (d *Discovery) OpenAPIV3() openapi.Client {
	document := fmt.Appendf(nil, `{"components": {"schemas": {
		"ai.altairalabs.omnia.v1alpha1.AgentRuntime": {"properties": {"spec": %[1]s}},
		"ai.altairalabs.omnia.v1alpha1.ToolRegistry": {"properties": {"spec": %[1]s}}}}}`,
		cmp.Or(d.Spec, `{"properties": {"sandbox": {}, "sandboxes": {}}}`))
	return &openapitest.FakeClient{PathsMap: map[string]openapi.GroupVersion{
		"apis/omnia.altairalabs.ai/v1alpha1": openapitest.FakeGroupVersion{GVSpec: document},
	}}
}
