// Command models prints our API types as the OpenAPI document that applyconfiguration-gen reads. Without it, that
// generator writes no Extract functions, and the fake clientset cannot track managed fields.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"

	"k8s.io/kube-openapi/pkg/common"
	"k8s.io/kube-openapi/pkg/util"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/openapi"
)

func main() {
	if err := json.NewEncoder(os.Stdout).Encode(document()); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func document() *spec.Swagger {
	ref := func(model string) spec.Ref { return spec.MustCreateRef("#/definitions/" + byImportPath(model)) }
	definitions := spec.Definitions{}
	for model, definition := range openapi.GetOpenAPIDefinitions(ref) {
		schema, hasV2 := definition.Schema.Extensions[common.ExtensionV2Schema].(spec.Schema)
		if !hasV2 {
			schema = definition.Schema
		}
		definitions[byImportPath(model)] = schema
	}
	info := &spec.Info{InfoProps: spec.InfoProps{Title: "Omnia Sandboxes", Version: v1alpha1.SchemeGroupVersion.Version}}
	return &spec.Swagger{SwaggerProps: spec.SwaggerProps{Swagger: "2.0", Info: info, Definitions: definitions}}
}

// byImportPath renames our own models, because the generator derives their names from the import path.
func byImportPath(model string) string {
	prefix := strings.TrimSuffix(v1alpha1.SandboxClaim{}.OpenAPIModelName(), v1alpha1.SandboxClaimKind)
	name, own := strings.CutPrefix(model, prefix)
	if !own {
		return model
	}
	return util.ToRESTFriendlyName(reflect.TypeFor[v1alpha1.SandboxClaim]().PkgPath() + "." + name)
}
