package toolserver

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/clip"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

const classLimit = 32 << 10

func limited(s *server) { s.maxOutput = classLimit }

func TestOutputLimit_KeepsBothEnds_AndSavesAll(t *testing.T) {
	s := newSandbox(t, limited)
	got := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: "seq 200000; echo failed >&2"})
	assert.True(t, got.Truncated)
	assert.InDelta(t, classLimit-50, clip.EncodedSize(got.Stdout+got.Stderr), 50)
	assert.Equal(t, "failed\n", got.Stderr)
	assert.Empty(t, got.StderrFile)
	head, rest, _ := strings.Cut(got.Stdout, "\n[... ")
	gap, tail, _ := strings.Cut(rest, " ...]\n")
	whole, err := os.ReadFile(got.StdoutFile)
	require.NoError(t, err)
	assert.Len(t, whole, 1288895)
	assert.True(t, strings.HasPrefix(string(whole), head) && strings.HasSuffix(string(whole), tail))
	assert.Equal(t, fmt.Sprintf("%d bytes are left out; all of stdout is in %s", len(whole)-len(head)-len(tail), got.StdoutFile), gap)
}

func TestOutputLimit_HoldsForAnyOutput(t *testing.T) {
	s := newSandbox(t, limited)
	for command, truncated := range map[string]bool{
		"head -c 32768 /dev/zero | tr '\\0' a": false, "head -c 32769 /dev/zero | tr '\\0' a": true, "head -c 6000 /dev/zero": true,
		"seq 3000; seq 3000 >&2": true, "yes € | head -n 99999 >&2": true, `yes "$(printf '\377')" | head -n 9999`: true, "true": false,
	} {
		got := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: command})
		assert.LessOrEqual(t, clip.EncodedSize(got.Stdout+got.Stderr), classLimit, command)
		assert.Equal(t, truncated, got.Truncated, command)
		assert.Equal(t, truncated, got.StdoutFile+got.StderrFile != "", command)
	}
}

func TestOutputLimit_OfTheCallWins_AndPackagesLiftIt(t *testing.T) {
	s := newSandbox(t, limited)
	s.sh("seq 100000 > file; mkdir many; cd many; seq 1000 | xargs touch")
	size := func(tool string, arguments map[string]any, meta mcp.Meta) int {
		result, err := s.connect("", nil).CallTool(t.Context(), &mcp.CallToolParams{Name: tool, Arguments: arguments, Meta: meta})
		require.NoError(t, err)
		require.False(t, result.IsError, textOf(result))
		return len(textOf(result))
	}
	for tool, arguments := range map[string]map[string]any{"run_command": {"command": "cat file"}, "read_file": {"path": "file"}, "list_files": {"path": "many"}} {
		assert.InDelta(t, classLimit-4000, size(tool, arguments, nil), 4200, tool)
		assert.Greater(t, size(tool, arguments, mcp.Meta{mcptools.MetaFullOutput: true}), 2*classLimit, tool)
		arguments["max_output_bytes"] = 2 * classLimit
		assert.Greater(t, size(tool, arguments, nil), classLimit+1000, tool)
		arguments["max_output_bytes"] = 1
		assert.Less(t, size(tool, arguments, nil), mcptools.MinLimit+300, tool)
	}
}

func TestSavedOutput_StaysWithinItsBound(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "from before a restart"), make([]byte, 100_000), 0o600))
	s := newSandbox(t, limited, func(s *server) { s.saved = filesystem.NewSavedOutputs(folder, 400_000, nil) })
	var files []string
	for range 6 {
		got := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: "seq 200000"})
		assert.Contains(t, got.Stdout, "only the first 100000 bytes of stdout are in "+got.StdoutFile)
		files = append(files, got.StdoutFile)
	}
	left, err := filepath.Glob(folder + "/*")
	require.NoError(t, err)
	assert.ElementsMatch(t, files[2:], left)
}

func TestSavedOutput_CannotBeWritten_TheResultSaysSo(t *testing.T) {
	s := newSandbox(t, limited, func(s *server) { s.saved = filesystem.NewSavedOutputs(os.DevNull, DefaultMaxSaved, nil) })
	got := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: "seq 200000"})
	assert.Regexp(t, `(?s)^1\n.*they could not be saved: .*200000\n$`, got.Stdout)
	assert.Empty(t, got.StdoutFile)
}
