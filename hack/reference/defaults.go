package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// defaults maps <type>.<field> to the field's default. A field has several if its default depends on other fields.
type defaults map[string][]string

var ownPackage = reflect.TypeFor[v1alpha1.SandboxClaim]().PkgPath()

func newScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	return scheme, v1alpha1.AddToScheme(scheme)
}

// findDefaults applies the defaults to an empty object of each kind, and to one that is filled with empty structs down to its leaves. The
// leaves that are set afterwards show what the server does, whether a tag or a function defines the default.
func findDefaults(scheme *runtime.Scheme) (defaults, error) {
	kinds := scheme.KnownTypes(v1alpha1.SchemeGroupVersion)
	found := defaults{}
	for _, filled := range []bool{false, true} {
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			if !isOwn(kinds[kind]) {
				continue
			}
			object := reflect.New(kinds[kind])
			if filled {
				fill(object.Elem())
			}
			scheme.Default(object.Interface().(runtime.Object))
			if err := eachLeaf(kind, object.Elem(), found.add); err != nil {
				return nil, err
			}
		}
	}
	return found, nil
}

func (d defaults) add(field string, leaf any) error {
	text, err := json.Marshal(leaf)
	if err != nil {
		return fmt.Errorf("writing the default of %s: %w", field, err)
	}
	if value := strings.Trim(string(text), `"`); !slices.Contains(d[field], value) {
		d[field] = append(d[field], value)
	}
	return nil
}

var defaultPlaceholder = regexp.MustCompile(`@DEFAULT ([^@]+)@`)

// expand replaces each placeholder that templates/type.tpl has written with the field's defaults, if it has any.
func (d defaults) expand(text string) string {
	return defaultPlaceholder.ReplaceAllStringFunc(text, func(placeholder string) string {
		field := defaultPlaceholder.FindStringSubmatch(placeholder)[1]
		return strings.ReplaceAll(code(d[field]...), "`, `", "` or `")
	})
}

// isOwn reports whether a type is a struct of the API's own, which has defaults of its own inside.
func isOwn(t reflect.Type) bool { return t.Kind() == reflect.Struct && t.PkgPath() == ownPackage }

// fill makes every struct of the API's own exist, so that its defaults apply.
func fill(v reflect.Value) {
	switch {
	case isOwn(v.Type()):
		for _, value := range v.Fields() {
			fill(value)
		}
	case v.Kind() == reflect.Pointer && isOwn(v.Type().Elem()):
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case v.Kind() == reflect.Slice && isOwn(v.Type().Elem()):
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	}
}

// eachLeaf visits the set fields that are no struct of the API's own, by <type>.<JSON name>. The type is that which the reference lists them under:
// for the fields of an embedded struct, the outer one.
func eachLeaf(under string, v reflect.Value, visit func(field string, leaf any) error) error {
	for field, value := range v.Fields() {
		if value.Kind() == reflect.Slice && value.Len() > 0 {
			value = value.Index(0)
		}
		value = reflect.Indirect(value)
		if !value.IsValid() || value.IsZero() {
			continue
		}
		if isOwn(value.Type()) {
			inner := value.Type().Name()
			if field.Anonymous {
				inner = under
			}
			if err := eachLeaf(inner, value, visit); err != nil {
				return err
			}
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if err := visit(under+"."+name, value.Interface()); err != nil {
			return err
		}
	}
	return nil
}
