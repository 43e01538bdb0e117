// Package convert converts between the internal types, which registries store, and those of v1alpha1, which the
// decisions take.
package convert

import (
	"fmt"

	"k8s.io/apimachinery/pkg/conversion"
)

// With applies a generated conversion. The result shares memory with in.
func With[In, Out any](in *In, generated func(*In, *Out, conversion.Scope) error) *Out {
	out := new(Out)
	if err := generated(in, out, nil); err != nil {
		panic(fmt.Sprintf("converting a %T: %v", in, err)) // cannot happen: both versions have the same fields
	}
	return out
}
