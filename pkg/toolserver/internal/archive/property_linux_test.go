package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

var (
	firstSeed = flag.Uint64("seed", 1, "first seed of the property test")
	rounds    = flag.Uint64("rounds", 2, "how many seeds the property test tries")
)

const (
	generationCount      = 3
	changesInImage       = 150
	changesPerGeneration = 60
)

func TestRandomChanges_OverSeveralGenerations_TheTreesAreEqual(t *testing.T) {
	for name, unprivileged := range map[string]bool{"as this user": false, "without capabilities": true} {
		t.Run(name, func(t *testing.T) {
			made := map[string]bool{}
			for seed := *firstSeed; seed < *firstSeed+*rounds; seed++ {
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					parent := newFolder(t)
					if unprivileged {
						becomeUser(t)
					}
					runGenerations(t, parent, seed, made)
				})
			}
			for _, sort := range slices.Sorted(maps.Keys(changes)) {
				needsRoot := sort == "chown" || sort == "capability"
				assert.True(t, made[sort] || needsRoot && (unprivileged || os.Geteuid() != 0), "no change %q", sort)
			}
		})
	}
}

func runGenerations(t *testing.T, parent string, seed uint64, made map[string]bool) {
	start := func(generation int) *container {
		root := filepath.Join(parent, fmt.Sprint(generation))
		require.NoError(t, os.MkdirAll(filepath.Join(root, volume), 0o755))
		image := &changer{root: root, random: rand.New(rand.NewPCG(seed, 0)), made: map[string]bool{}}
		image.change(changesInImage)
		resetTimes(t, root)
		return startAt(t, root)
	}
	source := start(0)
	for generation := 1; generation <= generationCount; generation++ {
		random := rand.New(rand.NewPCG(seed, uint64(generation)))
		(&changer{root: source.root, random: random, made: made}).change(changesPerGeneration)
		archive := source.take()
		next := start(generation)
		if random.IntN(2) == 0 {
			part := archive[:random.IntN(len(archive))]
			require.ErrorIs(t, next.tree.Apply(bytes.NewReader(part), ApplyOptions{}), ErrIncomplete)
		}
		for range 1 + random.IntN(2) {
			next.restore(archive)
			require.Equal(t, describe(t, source.root), describe(t, next.root), "generation %d", generation)
		}
		source = next
	}
}

// changer makes random changes. It ignores those that the kernel refuses.
type changer struct {
	root   string
	random *rand.Rand
	// made has the sorts of change that have succeeded.
	made map[string]bool
	// directories, files and all are the paths in the volume, or those outside it. Nothing is moved between the two.
	directories, files, all []string
}

var oddNames = []string{"a", "b", "a.b", "a b", "-", "ü", "\xff\xfe", "line\nbreak", `back\slash`, ".wh.a", "x=y",
	strings.Repeat("n", 255)}

var changes = map[string]func(c *changer) error{
	"create":  func(c *changer) error { return os.WriteFile(c.newPath(), c.bytes(2000), 0o644) },
	"large":   func(c *changer) error { return os.WriteFile(c.newPath(), c.bytes(300_000), 0o644) },
	"mkdir":   func(c *changer) error { return os.MkdirAll(filepath.Join(c.newPath(), pick(c, oddNames)), 0o755) },
	"symlink": func(c *changer) error { return os.Symlink("missing/"+pick(c, oddNames), c.newPath()) },
	"fifo":    func(c *changer) error { return unix.Mkfifo(c.newPath(), 0o640) },
	"link":    func(c *changer) error { return os.Link(pick(c, c.all), c.newPath()) },
	"link a file": func(c *changer) error {
		return os.Link(pick(c, c.files), c.newPath())
	},
	"remove":             func(c *changer) error { return os.RemoveAll(pick(c, c.all)) },
	"rename":             func(c *changer) error { return unix.Rename(pick(c, c.all), c.newPath()) },
	"rename over":        func(c *changer) error { return unix.Rename(pick(c, c.files), pick(c, c.files)) },
	"rename a directory": func(c *changer) error { return unix.Rename(pick(c, c.directories[1:]), c.newPath()) },
	"exchange": func(c *changer) error {
		return unix.Renameat2(unix.AT_FDCWD, pick(c, c.all), unix.AT_FDCWD, pick(c, c.all), unix.RENAME_EXCHANGE)
	},
	"replace by a directory": func(c *changer) error {
		return c.replace(func(path string) error { return os.Mkdir(path, 0o750) })
	},
	"replace by a file": func(c *changer) error {
		return c.replace(func(path string) error { return os.WriteFile(path, c.bytes(10), 0o600) })
	},
	"replace by a socket": func(c *changer) error {
		return c.replace(func(path string) error { return unix.Mknod(path, unix.S_IFSOCK|0o600, 0) })
	},
	"truncate": func(c *changer) error { return os.Truncate(pick(c, c.files), c.random.Int64N(100_000)) },
	"write beyond the end": func(c *changer) error {
		return writeAt(pick(c, c.files), c.bytes(5000), c.random.Int64N(200_000))
	},
	"overwrite, with the old size and time": func(c *changer) error {
		path := pick(c, c.files)
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		err = writeAt(path, c.bytes(int(info.Size())), 0)
		return errors.Join(err, os.Chtimes(path, info.ModTime(), info.ModTime()))
	},
	"chmod": func(c *changer) error {
		path, mode := c.fileOrDirectory(), c.random.Uint32N(0o10000)
		if path == c.root || os.Getuid() != 0 { // only root can describe a tree with any modes
			mode |= 0o500
		}
		return unix.Chmod(path, mode)
	},
	"chown": func(c *changer) error { return os.Lchown(pick(c, c.all), c.random.IntN(3), 3_000_000*c.random.IntN(2)) },
	"touch": func(c *changer) error {
		at := unix.NsecToTimespec(c.random.Int64N(5e18) - 1e18)
		return unix.UtimesNanoAt(unix.AT_FDCWD, pick(c, c.all), []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
	},
	"attribute": func(c *changer) error {
		return unix.Setxattr(c.fileOrDirectory(), "user."+pick(c, oddNames), c.bytes(3), 0)
	},
	"remove attributes": func(c *changer) error {
		path := c.fileOrDirectory()
		for _, name := range oddNames {
			_ = unix.Removexattr(path, "user."+name)
		}
		_ = unix.Removexattr(path, "system.posix_acl_access")
		return nil
	},
	"acl": func(c *changer) error {
		return unix.Lsetxattr(pick(c, c.all), "system.posix_acl_access", c.acl(), 0)
	},
	"default acl": func(c *changer) error {
		return unix.Setxattr(pick(c, c.directories), "system.posix_acl_default", c.acl(), 0)
	},
	"capability": func(c *changer) error {
		const revision2, bindService = 0x02000000, 1 << unix.CAP_NET_BIND_SERVICE
		value, _ := binary.Append(nil, binary.LittleEndian, [5]uint32{revision2, bindService})
		return unix.Setxattr(pick(c, c.files), "security.capability", value, 0)
	},
}

func (c *changer) change(count int) {
	sorts := slices.Sorted(maps.Keys(changes))
	for range count {
		c.scan(c.random.IntN(4) == 0)
		sort := pick(c, sorts)
		if len(c.all) < 20 {
			sort = pick(c, []string{"create", "mkdir", "link a file"})
		}
		if changes[sort](c) == nil {
			c.made[sort] = true
		}
	}
}

func (c *changer) scan(inVolume bool) {
	top := c.root
	if inVolume {
		top = filepath.Join(c.root, volume)
	}
	c.directories = []string{top}
	c.files = nil
	c.all = nil
	_ = filepath.WalkDir(top, func(path string, entry fs.DirEntry, _ error) error {
		switch {
		case path == top:
			return nil
		case path == filepath.Join(c.root, volume):
			return fs.SkipDir
		case entry.IsDir():
			c.directories = append(c.directories, path)
		case entry.Type().IsRegular():
			c.files = append(c.files, path)
		}
		c.all = append(c.all, path)
		return nil
	})
}

// pick returns the empty string, which every system call refuses, if there is no choice.
func pick(c *changer, choices []string) string {
	if len(choices) == 0 {
		return ""
	}
	return choices[c.random.IntN(len(choices))]
}

func (c *changer) fileOrDirectory() string { return pick(c, slices.Concat(c.files, c.directories)) }

// newPath returns a path that does not exist, so that no change opens a FIFO.
func (c *changer) newPath() string {
	for {
		path := filepath.Join(pick(c, c.directories), pick(c, oddNames))
		if c.random.IntN(4) == 0 {
			path = fmt.Sprint(filepath.Dir(path), "/", c.random.IntN(1000))
		}
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

func (c *changer) replace(create func(path string) error) error {
	path := pick(c, c.all)
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	return create(path)
}

func (c *changer) bytes(limit int) []byte {
	data := make([]byte, c.random.IntN(limit+1))
	_, _ = rand.NewChaCha8([32]byte{byte(c.random.Uint32())}).Read(data)
	return data
}

// acl returns a POSIX ACL as the kernel stores it. The owner may always read and search.
func (c *changer) acl() []byte {
	type entry struct {
		Tag, Permissions uint16
		ID               uint32
	}
	const owner, user, group, mask, other, noID = 0x01, 0x02, 0x04, 0x10, 0x20, 1<<32 - 1
	some := func() uint16 { return uint16(c.random.IntN(8)) }
	value, _ := binary.Append([]byte{2, 0, 0, 0}, binary.LittleEndian, []entry{
		{owner, some() | 5, noID}, {user, some(), 77},
		{group, some(), noID}, {mask, some(), noID}, {other, some(), noID},
	})
	return value
}

func writeAt(path string, data []byte, offset int64) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(data, offset)
	return errors.Join(err, file.Close())
}
