package workspace

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

const (
	gitHead    = "put 'docs/HEAD=ref: refs/heads/main'; "
	gitStorage = "put docs/objects/keep= docs/refs/keep=; "
	gitConfig  = `printf '[core]\nrepositoryformatversion = 0\nbare = false\nworktree = .\nfsmonitor = "touch %s/ran; false"\n' "$OUT" > docs/config; `
	gitStatus  = "(cd docs && GIT_CEILING_DIRECTORIES=$OUT/.. git status) || true"
)

func TestPromote_ThePartsOfARepository_GitRunsNoCommandInTheProject(t *testing.T) {
	for name, tt := range map[string]struct {
		project    string
		promotions []string
	}{
		"at once":                  {"", []string{gitHead + gitStorage + gitConfig}},
		"HEAD last":                {"", []string{gitStorage, gitConfig, gitHead}},
		"HEAD first":               {"", []string{gitHead, gitConfig, gitStorage}},
		"a harmless HEAD is first": {"", []string{"put docs/HEAD=text", gitConfig + gitStorage, gitHead}},
		"a detached HEAD":          {"", []string{gitStorage + gitConfig + "put docs/HEAD=0123456789012345678901234567890123456789"}},
		"HEAD as a link":           {"", []string{gitStorage + gitConfig + "ln -s refs/heads/main docs/HEAD"}},
		"the project has HEAD":     {gitHead, []string{gitStorage + gitConfig}},
		"the project has all":      {gitHead + gitStorage, []string{gitConfig}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copied("put docs/index.md=1; " + tt.project)
			listed := ""
			for _, script := range tt.promotions {
				f.sh(f.work, script)
				listed += f.promote(task.Promote{})
			}
			assert.Contains(t, listed, "Skipped docs/")
			f.sh(f.project, gitStatus)
			assert.Empty(t, f.tree(f.outside))
			f.sh(f.work, gitStatus)
			assert.FileExists(t, f.outside+"/ran", "in the sandbox's own directory the command does run")
		})
	}
}

func TestPromote_OrdinaryFilesWithSuchNames_ArePromoted(t *testing.T) {
	f := newFixture(t).copied("")
	f.sh(f.work, "put bin/head=#!/bin/sh config=1 hooks/a=1 objects/a=1 refs/a=1")
	assert.Equal(t, "Added bin/head, Added config, Added hooks/a, Added objects/a, Added refs/a", f.promote(task.Promote{}))
}
