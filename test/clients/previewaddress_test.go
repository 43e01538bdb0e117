package clients

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// test/webapps shows in Chromium what the address means to real frameworks.
func TestPreview_TheClassDeterminesTheAddressThatTheApplicationSees(t *testing.T) {
	t.Parallel()
	nginx := harness.StartNginx(t, nil, "")
	ns := harness.NewNamespace(t)
	start := func(toolServer string) (page string, token http.Header) {
		link, err := url.Parse(ns.Run(`kubectl patch sandboxclass my-agent-shell -n $NS --type=merge -p "$1" >/dev/null
			python3 test/clients/testdata/headers.py`, `{"spec": {"toolServer": `+toolServer+`}}`))
		require.NoError(t, err)
		token = http.Header{"Omnia-Preview-Token": {link.Query().Get("sandbox_preview")}}
		return "https://" + link.Host + "/forwarded-host", token
	}

	page, token := start(`{"publicPreviews": true}`)
	assert.Equal(t, "200 none", get(t, nginx, page, token), "by default")
	assert.Equal(t, "200 none", get(t, nginx, page, nil), "by default, for a public visitor")

	page, token = start(`{"previewAddress": "Forwarded"}`)
	assert.Regexp(t, `^200 3000-\w+\.previews\.localhost:8080$`, get(t, nginx, page, token))
	assert.Regexp(t, `^200 3000-\w+\.previews\.localhost:8080$`, get(t, nginx, page, nil), "for a public visitor")
}
