package folder

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
)

// checkout is a person's folder. The tests in pkg/workspace connect one to a real project.
type checkout struct {
	*testing.T
	directory string
}

func (c checkout) sh(script string) string {
	c.Helper()
	shell := exec.Command("sh", "-ec", script)
	shell.Dir = c.directory
	printed, err := shell.CombinedOutput()
	require.NoError(c, err, "%s", printed)
	return string(printed)
}

func (c checkout) open() *Folder {
	f, err := Open(c.directory, "3f1c2a9e-7b64-4d0a-9c55-0e8d6b1a2f47/projects/shop")
	require.NoError(c, err)
	c.Cleanup(f.Close)
	return f
}

func fileWith(text string) transfer.File {
	return transfer.File{Sum: fmt.Sprintf("%x", sha256.Sum256([]byte(text))), Size: int64(len(text))}
}

// download receives a project that is described as in "file=text executable*=text link->target".
func (c checkout) download(project string) *Pull {
	var sent bytes.Buffer
	stream := transfer.NewWriter(&sent)
	for item := range strings.FieldsSeq(project) {
		at, text, isFile := strings.Cut(item, "=")
		entry := transfer.Entry{HasContent: isFile}
		if isFile {
			entry.File = fileWith(text)
			entry.Path, entry.File.Executable = strings.CutSuffix(at, "*")
		} else {
			entry.Path, entry.File.Target, _ = strings.Cut(item, "->")
		}
		require.NoError(c, stream.Begin(entry))
		fmt.Fprint(stream, text)
	}
	require.NoError(c, stream.End())
	pull, err := c.open().NewPull(c.Context())
	require.NoError(c, err)
	require.NoError(c, pull.Receive(&sent))
	return pull
}

// pushedByFormat4 returns a folder with the record that commit 20080774 wrote when it pushed these files. Never
// regenerate that record.
func pushedByFormat4(t *testing.T) checkout {
	c := checkout{t, t.TempDir()}
	require.NoError(t, os.CopyFS(c.directory, os.DirFS("testdata/format-4")))
	c.sh(`mkdir src; for f in same src/edited src/removed größe run; do printf old >$f; done
		: >empty; chmod +x run; ln -s run link`)
	return c
}

func TestPush_WithTheRecordOfFormat4_SendsOnlyWhatHasChangedSince(t *testing.T) {
	c := pushedByFormat4(t)
	c.sh("printf new >src/edited; rm src/removed")
	push, err := c.open().NewPush(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []transfer.Entry{
		{Path: "src/edited", File: fileWith("new"), Base: fileWith("old"), HasContent: true},
		{Path: "src/removed", Base: fileWith("old")},
	}, push.Changes)

	require.NoError(t, push.Record())
	push, err = c.open().NewPush(t.Context())
	require.NoError(t, err)
	assert.Empty(t, push.Changes)
}

func TestPush_GitFailsInAnyWay_IsRefused(t *testing.T) {
	programs := checkout{t, t.TempDir()}
	t.Setenv("PATH", programs.directory+string(os.PathListSeparator)+os.Getenv("PATH"))
	for _, failure := range []string{"exit 128", "exit 129", "kill -9 $$"} {
		programs.sh(`printf '#!/bin/sh\n` + failure + `' >git; chmod +x git`)
		_, err := checkout{t, t.TempDir()}.open().NewPush(t.Context())
		assert.ErrorContains(t, err, "git cannot tell what is ignored", failure)
	}
}

// listIn returns the errors of a push and of a pull in a folder below the checkout.
func (c checkout) listIn(below string) []error {
	folder := checkout{c.T, c.directory + "/" + below}.open()
	_, pushErr := folder.NewPush(c.Context())
	_, pullErr := folder.NewPull(c.Context())
	return []error{pushErr, pullErr}
}

func TestExchange_ARepositoryIsDamaged_IsRefusedWithGitsWords(t *testing.T) {
	for damage, words := range map[string]string{
		": >.git/HEAD":         "not a gitdir",
		"rm -r .git/objects":   "not a gitdir",
		"echo [ >>.git/config": "bad config",
		"echo bad >.git/index": ".git/index",
	} {
		c := checkout{t, t.TempDir()}
		c.sh("git init -q repo; cd repo; mkdir part; : >part/a; git add .; " + damage)
		for _, below := range []string{".", "repo", "repo/part"} {
			for _, err := range c.listIn(below) {
				assert.ErrorContains(t, err, words, "%s, from %s", damage, below)
				assert.ErrorContains(t, err, "make git status work", "%s, from %s", damage, below)
			}
		}
	}
}

func TestExchange_ARepositoryHasAnotherOwner_IsRefusedWithGitsWords(t *testing.T) {
	c := checkout{t, t.TempDir()}
	c.sh("git init -q repo")
	t.Setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	for _, err := range append(c.listIn("."), c.listIn("repo")...) {
		assert.ErrorContains(t, err, "safe.directory")
	}
}

func TestExchange_GitIsMissing_IsRefusedOnlyWithARepository(t *testing.T) {
	c := checkout{t, t.TempDir()}
	c.sh("git init -q repo; mkdir plain repo/part")
	t.Setenv("PATH", t.TempDir())
	assert.NoError(t, errors.Join(c.listIn("plain")...))
	for _, err := range slices.Concat(c.listIn("."), c.listIn("repo"), c.listIn("repo/part")) {
		assert.ErrorContains(t, err, "install git")
	}
}

func TestExchange_ADotGitIsNotARepository_Works(t *testing.T) {
	for _, script := range []string{"mkdir .git", "echo 'gitdir: gone' >.git", "echo text >.git", "ln -s gone .git"} {
		c := checkout{t, t.TempDir()}
		c.sh("mkdir sub; cd sub; " + script)
		assert.NoError(t, errors.Join(append(c.listIn("."), c.listIn("sub")...)...), script)
	}
}

func TestPull_WithTheRecordOfFormat4_KnowsWhichSideHasChanged(t *testing.T) {
	c := pushedByFormat4(t)
	c.sh("printf mine >same")
	pull := c.download("same=old src/edited=new größe=old run*=old empty= link->same")
	changes, err := pull.Apply(v1alpha1.ConflictsRefuse)
	require.NoError(t, err)
	assert.Equal(t, []task.Change{
		{Path: "link", Action: task.ActionChanged},
		{Path: "src/edited", Action: task.ActionChanged},
		{Path: "src/removed", Action: task.ActionRemoved},
	}, changes)
	assert.Equal(t, "link:mine\nsrc/edited:new\n", c.sh("grep . link src/*"))
}

func (c checkout) push() *Push {
	push, err := c.open().NewPush(c.Context())
	require.NoError(c, err)
	require.NoError(c, push.Record())
	return push
}

func (c checkout) pull(project string) {
	_, err := c.download(project).Apply(v1alpha1.ConflictsOverwrite)
	require.NoError(c, err)
}

func TestPush_AFileIsIgnoredLater_LeavesTheProject_OnlyIfThisFolderHasPushedIt(t *testing.T) {
	c := checkout{t, t.TempDir()}
	c.sh("git init -q; printf secret >.env; printf secret >deleted")
	c.push()
	c.pull(".env=edited deleted=secret moved=work")
	c.sh("printf '.env\ndeleted\nmoved' >.git/info/exclude; rm deleted")

	push := c.push()

	assert.Equal(t, []transfer.Entry{
		{Path: ".env", Base: fileWith("edited")}, {Path: "deleted", Base: fileWith("secret")},
	}, push.Changes)
	assert.Equal(t, []string{"moved"}, push.Ignored)
	assert.Empty(t, c.push().Changes)
	c.pull("moved=work")
	assert.Equal(t, "edited", c.sh("cat .env"))
}

func TestPull_TheProjectRemovesAFile_ItStaysIfGitIgnoresIt(t *testing.T) {
	for _, repository := range []string{"true", "git init -q"} {
		c := checkout{t, t.TempDir()}
		c.sh(repository)
		c.pull("sub/ignored=a ignored-by-the-pull=b plain=c")
		c.sh("echo ignored >sub/.gitignore")

		c.pull(".gitignore=ignored-by-the-pull")

		assert.Equal(t, "ignored-by-the-pull\nsub/ignored\n", c.sh("find * -type f ! -name .gitignore"), repository)
		assert.Empty(t, c.push().Withdrawn, "the project no longer has them")
	}
}

func TestPull_AFolderReplacesAnIgnoredFile_IsAConflict(t *testing.T) {
	c := checkout{t, t.TempDir()}
	c.pull("out=mine")
	c.sh("echo /out >.gitignore")
	changes, err := c.download("out/a=new").Apply(v1alpha1.ConflictsOverwrite)
	assert.ErrorIs(t, err, ErrConflicts)
	assert.Equal(t, []task.Change{{Path: "out/a", Action: task.ActionConflict, Note: "move out out of its way"}}, changes)
}
