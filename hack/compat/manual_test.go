package main

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// recorded returns a surface, and what its record would have of these promises if the docs had these pages.
func recorded(t *testing.T, name string, all promises, pages map[string]string) (surface, promises) {
	files := fstest.MapFS{"README.md": {}}
	for file, text := range pages {
		files["docs/"+file] = &fstest.MapFile{Data: []byte(text)}
	}
	docs, err := readManual(files)
	require.NoError(t, err)
	s := surfaces[slices.IndexFunc(surfaces, func(s surface) bool { return s.name == name })]
	return s, parsePromises(docs.shown(s, all).String())
}

func TestCompare_OnlyAGoNameThatTheDocsShow_MustStay(t *testing.T) {
	const (
		client     = "type Client struct{}\n"
		acquire    = "func (Client) Acquire(string) {}\n"
		findUpload = "func (Client) FindUpload() {}\n"
	)
	pages := map[string]string{"use/go.md": "```go\nclient.New().Acquire(name)\n```"}
	s, released := recorded(t, "go", ofGo(t, client+acquire+findUpload), pages)

	assert.Empty(t, s.compare(released, ofGo(t, client+acquire)))
	assert.Equal(t, []string{"go: pkg/client Client.Acquire: removed"}, s.compare(released, ofGo(t, client+findUpload)))
	assert.Equal(t, []string{"go: pkg/client Client.Acquire: changed from [func(string)] to [func(int)]"},
		s.compare(released, ofGo(t, client+"func (Client) Acquire(int) {}")))
}

func TestShown_AFlagCounts_IfOnePageForUsersShowsItAsCode(t *testing.T) {
	all := promises{}
	for _, flag := range []string{"span", "block", "prose", "word", "elsewhere", "contributors"} {
		all["kubectl-sandbox init --"+flag] = "switch"
	}
	_, released := recorded(t, "commands", all, map[string]string{
		"use/init.md":         "# init\nGive `--span` a `word`, or --prose.\n```sh\nkubectl sandbox init --block\n```",
		"use/run.md":          "`kubectl sandbox run --elsewhere`",
		"contributing/dev.md": "`kubectl sandbox init --contributors`",
	})
	assert.Equal(t, []string{"kubectl-sandbox init --block", "kubectl-sandbox init --span"}, released.names())
}

func TestShown_ARequiredPartThatTheDocsLeaveOut_IsNoAddition(t *testing.T) {
	all := promises{"Sandbox.kill": "", "Sandbox.kill.self": "at position 0 " + required}
	s, released := recorded(t, "python", all, map[string]string{"python.md": "#### Sandbox.kill"})
	assert.Equal(t, all, released)
	assert.Empty(t, s.compare(released, all))
}
