package units

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// maxErrors bounds the errors for one document.
const maxErrors = 10

var (
	durationType = reflect.TypeFor[metav1.Duration]()
	quantityType = reflect.TypeFor[resource.Quantity]()

	typesWithUnits sync.Map // of reflect.Type to bool
)

// CheckJSON returns an error for each duration and quantity in a JSON document that could not be decoded into the type. It ignores all other
// mistakes and accepts partial documents, so it also suits merge patches.
func CheckJSON(data json.RawMessage, t reflect.Type, at *field.Path) field.ErrorList {
	if !HasUnits(t) || len(data) == 0 || string(data) == "null" {
		return nil
	}
	if t == durationType || t == quantityType {
		return checkValue(data, t, at)
	}
	var errs field.ErrorList
	check := func(part json.RawMessage, of reflect.Type, at *field.Path) {
		if len(errs) < maxErrors {
			errs = append(errs, CheckJSON(part, of, at)...)
		}
	}
	var list []json.RawMessage
	var object map[string]json.RawMessage
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		check(data, t.Elem(), at)
	case kind == reflect.Slice && json.Unmarshal(data, &list) == nil:
		for i, item := range list {
			check(item, t.Elem(), at.Index(i))
		}
	case kind == reflect.Map && json.Unmarshal(data, &object) == nil:
		for _, key := range slices.Sorted(maps.Keys(object)) {
			if key != "$patch" { // a directive of a strategic merge patch
				check(object[key], t.Elem(), at.Key(key))
			}
		}
	case kind == reflect.Struct && json.Unmarshal(data, &object) == nil:
		for _, f := range reflect.VisibleFields(t) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
				check(object[name], f.Type, at.Child(name))
			}
		}
	}
	return errs
}

func checkValue(data json.RawMessage, t reflect.Type, at *field.Path) field.ErrorList {
	text := string(data)
	isString := json.Unmarshal(data, &text) == nil
	var err error
	if t == quantityType {
		_, err = ParseQuantity(strings.TrimSpace(text), strings.HasSuffix(at.String(), "[cpu]"))
	} else if _, err = ParseDuration(text); err == nil && !isString {
		err = fmt.Errorf("needs a unit: did you mean %ss?", text)
	}
	if err != nil {
		return field.ErrorList{field.Invalid(at, fmt.Sprintf("%.64s", text), err.Error())}
	}
	return nil
}

// HasUnits reports whether a value of the type can contain a duration or a quantity. The type must not be recursive.
func HasUnits(t reflect.Type) bool {
	if known, ok := typesWithUnits.Load(t); ok {
		return known.(bool)
	}
	has := t == durationType || t == quantityType
	switch kind := t.Kind(); {
	case has:
	case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Map:
		has = HasUnits(t.Elem())
	case kind == reflect.Struct:
		has = slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return f.IsExported() && HasUnits(f.Type) })
	}
	typesWithUnits.Store(t, has)
	return has
}
