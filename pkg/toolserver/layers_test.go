package toolserver

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Whatever a caller names must go through package filesystem and process.Runner, which alone know whose rights apply.
func TestFronts_ReachNeitherFilesNorProcessesThemselves(t *testing.T) {
	direct := regexp.MustCompile(`^((os|user|exec|syscall|unix)\.\w+|filepath\.(Walk|WalkDir|Glob|EvalSymlinks|Abs))$`)
	harmless := []string{"syscall.Signal", "unix.SignalNum", "unix.SignalName", "unix.ErrnoName"}
	for _, pattern := range []string{"internal/mcptools/*.go", "internal/front/*.go", "internal/listing/*.go"} {
		names, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, names)
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			require.NoError(t, err)
			for node := range ast.Preorder(file) {
				if call, ok := node.(*ast.CallExpr); ok {
					called := types.ExprString(call.Fun)
					forbidden := direct.MatchString(called) && !slices.Contains(harmless, called)
					assert.False(t, forbidden, "%s calls %s", name, called)
				}
			}
		}
	}
}
