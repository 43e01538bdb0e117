package users

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func newDatabase(t *testing.T, files map[string]string) Database {
	d := Database{Root: t.TempDir()}
	require.NoError(t, os.Mkdir(filepath.Join(d.Root, "etc"), 0o755))
	for name, text := range files {
		require.NoError(t, os.WriteFile(d.path(name), []byte(text), 0o644))
	}
	return d
}

func TestLookup_TakesWhatDockerTakes(t *testing.T) {
	d := newDatabase(t, map[string]string{
		"passwd": "#old:x:7:7::/:\nbroken:x::0::/:\nnogroup:x:8:\nann:x:1000:100::/home/ann:/bin/sh",
		"group":  "users:x:100:ann\nstaff:x:50:bob,ann\nother:x:51:anna\n",
	})
	ann := User{Name: "ann", UID: 1000, GID: 100, Groups: []uint32{100, 50}, Home: "/home/ann"}
	for text, want := range map[string]User{
		"ann":       ann,
		"1000":      ann,
		"ann:other": {Name: "ann", UID: 1000, GID: 51, Groups: []uint32{51}, Home: "/home/ann"},
		"7":         {Name: "7", UID: 7, Groups: []uint32{0}, Home: "/"},
		"7:9":       {Name: "7", UID: 7, GID: 9, Groups: []uint32{9}, Home: "/"},
		"root":      {Name: "root", Groups: []uint32{0}, Home: "/"},
	} {
		got, err := d.Lookup(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, *got, text)
	}
	for text, want := range map[string]string{
		"bob":        `the user "bob" does not exist`,
		"broken":     `the user "broken" does not exist`,
		":staff":     `the user "" does not exist`,
		"-1":         `the user "-1" does not exist`,
		"4294967295": `the user "4294967295" does not exist`,
		"ann:none":   `the group "none" does not exist`,
		"nogroup":    "has no valid group ID",
	} {
		_, err := d.Lookup(text)
		assert.ErrorContains(t, err, want)
	}
}

func TestEnsure_AddsOnlyWhatTheImageLacks(t *testing.T) {
	if os.Getuid() != 0 || runtime.GOOS != "linux" {
		t.Skip("a home folder for another user needs root on Linux")
	}
	const node = "node:x:1000:1000::/home/node:/bin/sh\n"
	for name, tt := range map[string]struct {
		name            string
		uid             *uint32
		want            string
		passwd, refusal string
	}{
		"nobody":          {want: "root", passwd: node},
		"a known name":    {name: "node", want: "node", passwd: node},
		"a known ID":      {uid: new(uint32(1000)), want: "node", passwd: node},
		"a new name":      {name: "user", want: "user", passwd: node + "user:*:1001:1001::/home/user:/bin/sh\n"},
		"a new ID":        {uid: new(uint32(7)), want: "sandbox", passwd: node + "sandbox:*:7:7::/home/sandbox:/bin/sh\n"},
		"an invalid name": {name: "a/b", refusal: "the name is not valid"},
		"a second name": {
			name: "user", uid: new(uint32(1000)), want: "user", passwd: "user:*:1000:1001::/home/user:/bin/sh\n" + node,
		},
		"a second ID": {name: "node", uid: new(uint32(7)), refusal: "has the uid 1000, and not 7"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDatabase(t, map[string]string{"passwd": node, "group": "node:x:1000:"})
			user, err := d.Ensure(tt.name, tt.uid)
			if tt.refusal != "" {
				assert.ErrorContains(t, err, tt.refusal)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.want, user.Name)
			passwd, err := os.ReadFile(d.path("passwd"))
			require.NoError(t, err)
			assert.Equal(t, tt.passwd, string(passwd))
		})
	}
}

func TestAssume_ChangesOnlyItsGoroutine_AndCanBeNested(t *testing.T) {
	if os.Getuid() != 0 || runtime.GOOS != "linux" {
		t.Skip("switching users needs root on Linux")
	}
	before := ofThread()
	outer := &User{UID: 1000, GID: 100, Groups: []uint32{50, 100}}
	restore := outer.Assume()
	(&User{UID: 7}).Assume()()
	assert.Equal(t, outer, ofThread())
	ofOther := make(chan *User)
	go func() { ofOther <- ofThread() }()
	assert.Equal(t, before, <-ofOther)
	restore()
	assert.Equal(t, before, ofThread())
}
