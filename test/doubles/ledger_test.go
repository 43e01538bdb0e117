package doubles

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLedger_FailuresRepeatsAndACrash_EachKeyOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ledger")
	open := func() *Ledger {
		l, err := NewLedger(path)
		require.NoError(t, err)
		return l
	}
	send := func(l *Ledger, keys ...string) (codes []int) {
		for _, key := range keys {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", strings.NewReader("{}"))
			r.Header.Set("Idempotency-Key", key)
			l.ServeHTTP(w, r)
			codes = append(codes, w.Code)
		}
		return codes
	}
	first := open()
	first.FailFirst(1)
	assert.Equal(t, []int{503, 200, 200, 400, 200}, send(first, "failed", "a", "a", "", "torn"))
	require.NoError(t, os.Truncate(path, first.size-5))
	assert.Equal(t, []int{200, 200}, send(open(), "a", "b"))
	assert.Equal(t, []Record{{Key: "a"}, {Key: "b"}}, open().Records())

	require.NoError(t, os.WriteFile(path, []byte("{}\n?\n"), 0o644))
	_, err := NewLedger(path)
	assert.ErrorContains(t, err, "repair or remove line 2")
}
