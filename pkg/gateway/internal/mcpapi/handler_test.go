package mcpapi

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

func TestOneCaller_GetsHalfOfTheMemory(t *testing.T) {
	pieces := fairshare.New[string](8)
	first, second, other := &share{of: pieces, holder: "a"}, &share{of: pieces, holder: "a"}, &share{of: pieces, holder: "b"}
	read := func(s *share) error {
		body := strings.NewReader(strings.Repeat(" ", upstream.SmallMessage+1))
		_, err := readBody(httptest.NewRequest(http.MethodPost, "/", body), s.grow)
		return err
	}
	require.NoError(t, first.grow(4*upstream.SmallMessage))
	assert.ErrorIs(t, read(second), edge.ErrBusy)
	assert.NoError(t, read(other))
	small, err := memoryFor([]byte(`{"params":{"_meta":{"a":[` + strings.Repeat("{},", 1000) + `{}]}}}`))
	assert.ErrorIs(t, cmp.Or(err, second.grow(small)), edge.ErrBusy, "what is decoded counts many times")
	first.giveBack()
	assert.NoError(t, read(second))
}
