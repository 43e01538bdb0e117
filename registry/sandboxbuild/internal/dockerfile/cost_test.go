//go:build unix

package dockerfile

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// The caps on one conversion. Allocations include garbage, so they exceed the peak.
const (
	maxAllocated = 64 << 20
	maxCPUTime   = time.Second
)

// shape is a Dockerfile that repeats two of its parts, so that a fuzzer finds nestings and products.
type shape struct {
	head, first, middle, second, tail string
	firsts, seconds                   uint16
}

func (s shape) file() v1alpha1.Dockerfile {
	repeat := func(part string, count uint16) string {
		return strings.Repeat(part, min(int(count), 64<<10/max(len(part), 1)))
	}
	return v1alpha1.Dockerfile{
		Text: s.head + repeat(s.first, s.firsts) + s.middle + repeat(s.second, s.seconds) + s.tail,
		Args: map[string]string{"G": strings.Repeat("'", 30_000)},
	}
}

var costly = map[string]struct {
	shape
	refusal string
}{
	"substitutions of a special name": {
		shape{"ARG @=" + strings.Repeat("a", 50) + "\nFROM ", "${@//a/", "$@", "}", "", 3, 3}, "line 2: ${NAME/old/new}"},
	"substitutions of the empty name": {
		shape{"ARG =" + strings.Repeat("a", 50) + "\nFROM ", "${//a/", "aaaa", "}", "", 3, 3}, "line 2: ${NAME/old/new}"},
	"a pattern of stars": {
		shape{"ARG A=", "*", "\nFROM a${A##", "$A", "}", 1000, 400}, "line 2: it has too many variables"},
	"many small patterns": {
		shape{"ARG A=", "*", "\nFROM ", "--platform=${A##$A} ", "a", 200, 3000}, "line 2: it has too many variables"},
	"nested defaults": {
		shape{"FROM a\nRUN <<E ", "${a:-", "", "}", "\nE", 8000, 8000}, "line 2: it has too many variables"},
	"nested defaults on several lines": {
		shape{"FROM a\nRUN <\\\n<E ", "$\\ \n#\n\n{a-", "", "}", "\nE", 5000, 5000}, "line 2: it has too many variables"},
	"nested defaults that are escaped": {
		shape{"FROM a\nRUN ${a- <<", `$\{a-`, "", `\}`, "}", 8000, 8000}, "line 2: it has too many variables"},
	"nested with a brace as the operator": {
		shape{"FROM a\nRUN <<E ", "${a:}", "", "}", "\nE", 8000, 8000}, "line 2: it has too many variables"},
	"a long shell for each step": {
		shape{"FROM a\nSHELL [", `"",`, `""]`, "\nRUN a", "", 499, 490}, "the steps exceed"},
	"a long shell for each CMD": {
		shape{"FROM a\nSHELL [", `"",`, `""]`, "\nCMD a", "", 10_000, 5000}, "the steps exceed"},
	"a long argument for each name": {shape{"FROM a\nARG", " G", "", "", "", 100, 0}, "the steps exceed"},
	"many here-documents":           {shape{"FROM a\nCOPY", " <<E", " /", "\nE", "", 8000, 8000}, "the steps exceed"},
	"nested instructions":           {shape{"FROM a\n", "ONBUILD ", "RUN a", "", "", 8000, 0}, "ONBUILD is not supported"},
	"NUL bytes":                     {shape{"FROM a\nRUN <<E ", "\x00", "\nE", "", "", 3, 0}, "save it as UTF-8"},
	"a long text":                   {shape{"FROM a\n", "#\n", "", "#\n", "", 30_000, 30_000}, "move its scripts into files"},
}

func TestConvert_ACostlyDockerfile_IsRefused(t *testing.T) {
	for name, test := range costly {
		_, _, err := Convert(test.file())
		assert.ErrorContains(t, err, test.refusal, name)
	}
}

func TestConvert_ManyOrdinaryVariables_AreAccepted(t *testing.T) {
	var text strings.Builder
	text.WriteString("ARG V=v3.12.1 HOST=registry.example.com\n")
	for i := range 95 {
		fmt.Fprintf(&text, "ARG URL%d=https://${HOST}/${DIR:-a/b}/${V%%.*}/${V#v}\n", i)
	}
	text.WriteString("FROM ${URL94#*://}\n")
	text.WriteString("RUN " + strings.Repeat("install ${FROM}/file ${TO:-/opt} && \\\n", 100) + "cat <<E\n")
	text.WriteString(strings.Repeat("echo ${A:-${B}} $((1<<2))\n", 1400) + "E\n")

	recipe, _, err := Convert(v1alpha1.Dockerfile{Text: text.String()})

	require.NoError(t, err)
	assert.Equal(t, "registry.example.com/a/b/v3.12/3.12.1", recipe.Image)
}

// FuzzConvert checks the time only while it fuzzes, because no ordinary test may depend on the machine's speed.
func FuzzConvert(f *testing.F) {
	add := func(s shape) { f.Add(s.head, s.first, s.middle, s.second, s.tail, s.firsts, s.seconds) }
	for _, test := range costly {
		add(test.shape)
	}
	for _, depth := range []uint16{2, 3, 4, 16} { // around the budget, with a word for every two bytes
		add(shape{"FROM a\nRUN ${a- <<}\"", "${a-", "", "b ", strings.Repeat("}", int(depth)) + `"`, depth, 30_000})
	}
	add(shape{"ARG", " A=a", "", "\nARG B B B B B B B B", "\nFROM a", 99, 3000})
	f.Fuzz(func(t *testing.T, head, first, middle, second, tail string, firsts, seconds uint16) {
		file := shape{head, first, middle, second, tail, firsts, seconds}.file()
		bytesBefore, timeBefore := usage(t)
		_, _, _ = Convert(file)
		bytesAfter, timeAfter := usage(t)
		assert.Less(t, bytesAfter-bytesBefore, maxAllocated)
		if flag.Lookup("test.fuzz").Value.String() != "" {
			assert.Less(t, timeAfter-timeBefore, maxCPUTime)
		}
	})
}

func usage(t *testing.T) (allocated int, cpu time.Duration) {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	var used syscall.Rusage
	require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return int(memory.TotalAlloc + memory.StackInuse), time.Duration(used.Utime.Nano())
}
