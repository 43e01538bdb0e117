package archive

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRestore_WithoutCapabilities_KeepsOwnFiles_WhateverTheirMode(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("the images need root")
	}
	for name, c := range map[string]struct{ image, change string }{
		"files": {"", "echo text | tee f volume/f; chmod 0 f; chmod 6200 volume/f"},
		"directories": {
			"", "mkdir -p a/b/c; echo text >a/b/c/f; chmod 0 a/b/c/f a/b/c; chmod 600 a/b; chmod 300 a",
		},
		"a volume":                       {"", "echo text >volume/f; chmod 0 volume"},
		"hard links":                     {"", "mkdir -p a/b; echo text >a/b/f; ln a/b/f z; chmod 0 z a/b a"},
		"the directories above a volume": {"", "echo text >home/user/cache/f; chmod 0 home/user home"},
		"the same before a restart": {
			"chmod 0 home", "chmod 700 home; echo text >home/user/cache/f; chmod 0 home",
		},
		"a directory of the image is opened and closed again": {
			"mkdir a; touch a/{gone,same}; chmod 0 a", "chmod 700 a; rm a/gone; echo text >a/f; chmod 0 a",
		},
		"a file changes in a directory that cannot be listed": {"mkdir -m 100 a; touch a/f", "echo text >a/f"},
	} {
		t.Run(name, func(t *testing.T) {
			image := "mkdir -p home/user/cache\n" + c.image + "\nchown -R 65532:65532 ."
			sourceRoot := buildImage(t, image)
			forkRoot := buildImage(t, image)
			becomeUser(t)
			source := startAt(t, sourceRoot, "/home/user/cache")
			source.sh(c.change)
			want := describe(t, sourceRoot)
			archive := source.take()
			assert.Equal(t, want, describe(t, sourceRoot), "the source is unchanged")
			fork := startAt(t, forkRoot, "/home/user/cache")
			for range 2 {
				fork.restore(archive)
				assert.Equal(t, want, describe(t, forkRoot))
			}
		})
	}
}

type brokenWriter struct{ err error }

func (w brokenWriter) Write([]byte) (int, error) { return 0, w.err }

func TestWrite_FailsInALockedFile_RestoresTheModes(t *testing.T) {
	source := start(t, "")
	becomeUser(t)
	source.sh("cd volume; mkdir a; head -c 4000000 /dev/urandom >a/f; chmod 0 a/f a")
	want := describe(t, filepath.Join(source.root, volume))
	broken := errors.New("the store has gone")
	require.ErrorIs(t, source.baseline.Write(t.Context(), brokenWriter{broken}), broken)
	assert.Equal(t, want, describe(t, filepath.Join(source.root, volume)))
}
