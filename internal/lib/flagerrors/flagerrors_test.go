package flagerrors

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestExplain(t *testing.T) {
	for argument, want := range map[string]string{
		"--retention=7d": `--retention is "7d", which must be a duration in the units h, m and s: did you mean 168h?`,
		"--size=10GB":    `--size is "10GB", which must be a quantity: did you mean 10Gi?`,
		"--other":        "unknown flag: --other",
	} {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.Duration("retention", 0, "")
		flags.Var(&resource.QuantityValue{}, "size", "")
		assert.EqualError(t, Explain(nil, flags.Parse([]string{argument})), want)
	}
	assert.ErrorContains(t, new(Duration).Set("50"), "did you mean 50s")
}
