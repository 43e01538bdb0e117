package sandboxmetrics

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// answer is a sandbox that always answers the same.
type answer struct {
	status int
	body   string
}

func (a answer) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: a.status, Body: io.NopCloser(strings.NewReader(a.body))}, nil
}

const at = `"time": "2026-01-02T04:04:05.12+01:00"`

func TestRead_KeepsZeroApartFromUnknown_AndIgnoresNewFields(t *testing.T) {
	samples, err := Read(t.Context(), answer{200, `[{` + at + `, "cpuUsed": 0, "diskLimit": 5, "later": 1}]`}, false)
	require.NoError(t, err)
	want := Sample{Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), CPUUsed: new(0.0), DiskLimit: 5}
	assert.Equal(t, []Sample{want}, samples)
}

func TestRead_RefusesWhatNoToolServerSends(t *testing.T) {
	for name, sent := range map[string]answer{
		"a redirect":      {307, `[{` + at + `}]`},
		"a page":          {200, "<html>"},
		"no sample":       {200, "[]"},
		"no time":         {200, "[{}]"},
		"a part":          {200, `[{` + at + `}`},
		"a negative size": {200, `[{` + at + `, "memoryUsed": -1}]`},
		"too many cores":  {200, `[{` + at + `, "cpuLimit": 1e300}]`},
		"a text":          {200, `[{` + at + `, "diskUsed": "<b>"}]`},
		"too many":        {200, `[` + strings.Repeat(`{`+at+`},`, MaxSamples) + `{` + at + `}]`},
		"too long":        {200, `[{` + at + `, "more": "` + strings.Repeat("x", maxBytes) + `"}]`},
	} {
		_, err := Read(t.Context(), sent, true)
		assert.ErrorIs(t, err, ErrInvalid, name)
	}
}
