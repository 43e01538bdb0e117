package diskguard

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

func TestCulprit(t *testing.T) {
	// Each command writes so many MiB between two measurements.
	type command struct {
		name, file string
		mib        int64
	}
	inTmp := func(file string) bool { return strings.HasPrefix(file, "/tmp/") }
	database := command{"database", "/volume/db", 50}
	for name, tt := range map[string]struct {
		growthMiB []int64
		commands  []command
		want      string
	}{
		"a fast writer":                 {[]int64{10}, []command{{"cat", "/tmp/x", 10}}, "cat"},
		"within the slack":              {[]int64{1, 1, 1}, []command{{"git", "/tmp/x", 1}}, ""},
		"a slow writer":                 {[]int64{2, 2, 2}, []command{{"curl", "/tmp/x", 2}}, "curl"},
		"short-lived files":             {[]int64{10, 10, 10}, []command{{"pip", "", 10}}, "pip"},
		"a log beside an ended writer":  {[]int64{10, 10, 10}, []command{{"server", "/tmp/log", 1}}, ""},
		"a faster writer elsewhere":     {[]int64{10}, []command{database, {"cat", "/tmp/x", 10}}, "cat"},
		"elsewhere beside an ended one": {[]int64{10, 0, 0, 0}, []command{database}, ""},
	} {
		var l ledger
		var got string
		excess := int64(1)
		for round, growth := range append([]int64{0}, tt.growthMiB...) {
			var writers []process.Writer
			for _, c := range tt.commands {
				written := int64(round+1) * c.mib << 20
				writers = append(writers, process.Writer{ID: c.name, Name: c.name, Written: written, Open: []string{c.file}})
			}
			excess += growth << 20
			if found := l.culprit(excess, writers, inTmp); found != nil {
				got = found.Name
			}
		}
		assert.Equal(t, tt.want, got, name)
	}
}
