package version

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestResolve(t *testing.T) {
	const (
		sum    = "h1:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="
		pseudo = "v0.0.0-20261226120000-0123456789ab"
	)
	tests := map[string]struct {
		linked string
		main   debug.Module
		want   string
	}{
		"go install of a tag: the tag":               {"dev", debug.Module{Path: module, Version: "v0.2.0", Sum: sum}, "v0.2.0"},
		"go install of a commit: its pseudo-version": {"dev", debug.Module{Path: module, Version: pseudo, Sum: sum}, pseudo},
		"set at link time: that version wins":        {"v0.3.0", debug.Module{Path: module, Version: "v0.2.0", Sum: sum}, "v0.3.0"},
		"a release built in a checkout: its version": {"v0.3.0", debug.Module{Path: module, Version: "(devel)"}, "v0.3.0"},
		"a checkout without version control: dev":    {"dev", debug.Module{Path: module, Version: "(devel)"}, "dev"},
		"a checkout at a commit: dev":                {"dev", debug.Module{Path: module, Version: pseudo}, "dev"},
		"a checkout with changes: dev":               {"dev", debug.Module{Path: module, Version: pseudo + "+dirty"}, "dev"},
		"a checkout at a tag: dev":                   {"dev", debug.Module{Path: module, Version: "v0.2.0"}, "dev"},
		"imported by another module's program: dev":  {"dev", debug.Module{Path: "example.com/agent", Version: "v1.0.0", Sum: sum}, "dev"},
		"a build without a main module: dev":         {"dev", debug.Module{}, "dev"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, tt.want, resolve(tt.linked, tt.main))
		})
	}
}

func TestVersion_InACheckout_IsDev(t *testing.T) {
	assert.Equal(t, "dev", Version)
}
