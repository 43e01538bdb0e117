// Package budget limits how much of the server's memory the objects of one namespace take. Every replica caches all
// objects, and Kubernetes enforces no quota on an aggregated group.
package budget

import (
	"reflect"
	"time"
)

// PerKind is how many bytes a namespace may have in objects of one kind.
const PerKind = 32 << 20

// Size estimates how much memory an API object, or a part of one, takes. That can be many times the size of its JSON.
func Size(object any) int {
	value := reflect.ValueOf(object)
	return int(value.Type().Size()) + referenced(value)
}

// referenced returns the size of what a value points to. API objects have no cycles.
func referenced(value reflect.Value) (size int) {
	switch value.Kind() {
	case reflect.String:
		return value.Len()
	case reflect.Pointer, reflect.Interface:
		if value.IsNil() || value.Type() == reflect.TypeFor[*time.Location]() { // all times share their zone
			return 0
		}
		return int(value.Elem().Type().Size()) + referenced(value.Elem())
	case reflect.Struct:
		for i := range value.NumField() { //nolint:modernize // Fields would also build a description of each
			size += referenced(value.Field(i))
		}
	case reflect.Slice:
		element := value.Type().Elem()
		size = value.Len() * int(element.Size())
		if element.Kind() == reflect.Uint8 {
			return size
		}
		for i := range value.Len() {
			size += referenced(value.Index(i))
		}
	case reflect.Map:
		size = 2 * value.Len() * int(value.Type().Key().Size()+value.Type().Elem().Size()) // it may be half empty
		for key, element := range value.Seq2() {
			size += referenced(key) + referenced(element)
		}
	default:
	}
	return size
}
