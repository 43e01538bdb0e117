package v1alpha1

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// Omnia's CRDs may accept values that these types cannot hold, and one object that fails to decode would fail the list of all namespaces. So
// each kind leaves such a field unset, and describes it in its field Invalid.

// maxDescribed is how many fields Invalid describes.
const maxDescribed = 3

// UnmarshalJSON decodes as much as possible, and sets Invalid.
func (r *AgentRuntime) UnmarshalJSON(data []byte) error {
	type plain AgentRuntime
	errs, err := decodeLeniently(data, (*plain)(r))
	r.Invalid = describe("AgentRuntime", &r.ObjectMeta, errs)
	return err
}

// UnmarshalJSON decodes as much as possible, and sets Invalid if a sandbox is affected.
func (t *ToolRegistry) UnmarshalJSON(data []byte) error {
	type plain ToolRegistry
	errs, err := decodeLeniently(data, (*plain)(t))
	errs = slices.DeleteFunc(errs, func(e *field.Error) bool { return e.Field != "spec" && !strings.HasPrefix(e.Field, "spec.sandboxes") })
	t.Invalid = describe("ToolRegistry", &t.ObjectMeta, errs)
	return err
}

// UnmarshalJSON decodes as much as possible, and sets Invalid.
func (w *Workspace) UnmarshalJSON(data []byte) error {
	type plain Workspace
	errs, err := decodeLeniently(data, (*plain)(w))
	w.Invalid = describe("Workspace", &w.ObjectMeta, errs)
	return err
}

func describe(kind string, meta *metav1.ObjectMeta, errs field.ErrorList) string {
	if len(errs) == 0 {
		return ""
	}
	name := strings.TrimPrefix(meta.Namespace+"/"+meta.Name, "/")
	return fmt.Sprintf("%s %s is invalid: %v", kind, name, errs[:min(len(errs), maxDescribed)].ToAggregate())
}

// decodeLeniently returns the fields that it has left unset. It fails only if data is not a JSON object.
func decodeLeniently[T any](data []byte, into *T) (field.ErrorList, error) {
	if utiljson.Unmarshal(data, into) == nil {
		return nil, nil
	}
	var object map[string]json.RawMessage
	if err := json.Unmarshal(data, &object); err != nil {
		return nil, err
	}
	var d lenientDecoder
	value := reflect.ValueOf(into).Elem()
	value.SetZero()
	d.decodeFields(object, value, nil)
	return d.errs, nil
}

type lenientDecoder struct{ errs field.ErrorList }

func (d *lenientDecoder) decodeFields(object map[string]json.RawMessage, into reflect.Value, at *field.Path) {
	for i := range into.NumField() {
		switch name, _, _ := strings.Cut(into.Type().Field(i).Tag.Get("json"), ","); {
		case name == "": // inline
			d.decodeFields(object, into.Field(i), at)
		case name != "-" && object[name] != nil:
			d.decode(object[name], into.Field(i), at.Child(name))
		}
	}
}

// decode reports whether it has decoded all or part of the value. Otherwise it leaves the zero value.
func (d *lenientDecoder) decode(data json.RawMessage, into reflect.Value, at *field.Path) bool {
	if utiljson.Unmarshal(data, into.Addr().Interface()) == nil {
		return true
	}
	into.SetZero()
	var list []json.RawMessage
	var object map[string]json.RawMessage
	switch t := into.Type(); {
	case t.Kind() == reflect.Pointer:
		target := reflect.New(t.Elem())
		decoded := d.decode(data, target.Elem(), at)
		if decoded {
			into.Set(target)
		}
		return decoded
	case t.Kind() == reflect.Slice && json.Unmarshal(data, &list) == nil:
		for i, item := range list {
			if element := reflect.New(t.Elem()).Elem(); d.decode(item, element, at.Index(i)) {
				into.Set(reflect.Append(into, element))
			}
		}
		return true
	case t.Kind() == reflect.Struct && !isScalar(t) && json.Unmarshal(data, &object) == nil:
		d.decodeFields(object, into, at)
		return true
	}
	d.errs = append(d.errs, invalidValue(data, into.Type(), at))
	return false
}

var timeType, durationType = reflect.TypeFor[metav1.Time](), reflect.TypeFor[metav1.Duration]()

// isScalar reports whether a struct is a string in JSON.
func isScalar(t reflect.Type) bool { return t == timeType || t == durationType }

func invalidValue(data json.RawMessage, t reflect.Type, at *field.Path) *field.Error {
	if errs := units.CheckJSON(data, t, at); len(errs) > 0 {
		return errs[0]
	}
	form := "an object"
	switch kind := t.Kind(); {
	case t == timeType:
		form = "a time such as 2030-01-31T12:00:00Z"
	case kind == reflect.Slice:
		form = "a list"
	case kind == reflect.String:
		form = "a string, in quotes"
	case kind == reflect.Bool:
		form = "true or false, without quotes"
	case kind == reflect.Int32, kind == reflect.Int64:
		form = "a whole number up to 2147483647, without quotes"
	}
	text := string(data)
	_ = json.Unmarshal(data, &text) // any other value is shown as JSON
	return field.Invalid(at, fmt.Sprintf("%.64s", text), "must be "+form)
}
