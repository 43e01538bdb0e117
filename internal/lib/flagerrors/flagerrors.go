// Package flagerrors makes the errors for mistyped duration and quantity flags say what was probably meant.
package flagerrors

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// Explain is a function for cobra's SetFlagErrorFunc.
func Explain(_ *cobra.Command, err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	var cause error
	switch invalid.GetFlag().Value.Type() {
	case "duration":
		_, cause = units.ParseDuration(invalid.GetValue())
	case "quantity":
		_, cause = units.ParseQuantity(invalid.GetValue(), false)
	}
	if cause == nil {
		return err
	}
	return fmt.Errorf("--%s is %q, which %w", invalid.GetFlag().Name, invalid.GetValue(), cause)
}

// Duration is a flag.Value for programs that use the standard flag package, whose own error is only "parse error".
type Duration time.Duration

func (d *Duration) String() string { return time.Duration(*d).String() }

// Set parses a duration.
func (d *Duration) Set(text string) error {
	parsed, err := units.ParseDuration(text)
	if err == nil {
		*d = Duration(parsed)
	}
	return err
}
