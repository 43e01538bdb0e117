// Command apiprobe prints the schemas and the defaults of the group sandbox.omnia as JSON.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/openapi"
)

var ownPackage = reflect.TypeFor[v1alpha1.SandboxClaim]().PkgPath()

func main() {
	schemas := map[string]spec.Schema{}
	prefix := strings.TrimSuffix(v1alpha1.SandboxClaim{}.OpenAPIModelName(), "SandboxClaim")
	for name, definition := range openapi.GetOpenAPIDefinitions(spec.MustCreateRef) {
		if short, own := strings.CutPrefix(name, prefix); own {
			schemas[short] = definition.Schema
		}
	}
	utilruntime.Must(json.NewEncoder(os.Stdout).Encode(map[string]any{"schemas": schemas, "defaults": defaults()}))
}

// defaults returns the values that defaulting gives empty fields, by type and field. It defaults an object of each kind that has all its parts.
func defaults() map[string]string {
	scheme := runtime.NewScheme()
	utilruntime.Must(v1alpha1.AddToScheme(scheme))
	found := map[string]string{}
	for _, kind := range scheme.KnownTypes(v1alpha1.SchemeGroupVersion) {
		object := reflect.New(kind)
		walk(object.Elem(), func(_ string, field reflect.Value) { allocate(field) })
		scheme.Default(object.Interface().(runtime.Object))
		walk(object.Elem(), func(name string, field reflect.Value) {
			if !field.IsZero() && !isOwnStruct(field.Type()) {
				text, err := json.Marshal(field.Interface())
				utilruntime.Must(err)
				found[name] = string(text)
			}
		})
	}
	return found
}

// walk visits each field of the group's own structs in a value, before it descends into the field.
func walk(value reflect.Value, visit func(name string, field reflect.Value)) {
	if value.Kind() == reflect.Slice && value.Len() > 0 {
		value = value.Index(0)
	}
	if value = reflect.Indirect(value); value.Kind() != reflect.Struct || !isOwnStruct(value.Type()) {
		return
	}
	walkFields(value, value.Type().Name(), visit)
}

func walkFields(value reflect.Value, owner string, visit func(name string, field reflect.Value)) {
	for about, field := range value.Fields() {
		name, _, _ := strings.Cut(about.Tag.Get("json"), ",")
		if name == "" && isOwnStruct(about.Type) { // inlined
			walkFields(field, owner, visit)
			continue
		}
		visit(fmt.Sprintf("%s.%s", owner, name), field)
		walk(field, visit)
	}
}

func allocate(field reflect.Value) {
	switch {
	case !isOwnStruct(field.Type()):
	case field.Kind() == reflect.Pointer:
		field.Set(reflect.New(field.Type().Elem()))
	case field.Kind() == reflect.Slice:
		field.Set(reflect.MakeSlice(field.Type(), 1, 1))
	}
}

// isOwnStruct reports whether a type is a struct of the group, a pointer to one, or a slice of them.
func isOwnStruct(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct && t.PkgPath() == ownPackage
}
