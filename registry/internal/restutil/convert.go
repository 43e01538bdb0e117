package restutil

import (
	"fmt"

	"k8s.io/apimachinery/pkg/conversion"
)

// Convert applies a generated conversion. The result shares memory with in.
func Convert[In, Out any](in *In, generated func(*In, *Out, conversion.Scope) error) *Out {
	out := new(Out)
	if err := generated(in, out, nil); err != nil {
		panic(fmt.Sprintf("converting a %T: %v", in, err)) // cannot happen: both versions have the same fields
	}
	return out
}
