package gateway

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
)

func TestNativeActions_ReadTheirOwnFields_AndAcceptThoseOfTheOthers(t *testing.T) {
	const body = `{"settings": {"metadata": {"a": "b"}}, "issueToken": true, "keepForSeconds": 60,
		"endAfterSeconds": 120, "port": 3000, "expirationSeconds": 30}`
	for action, sent := range map[string][]string{
		"acquire":  {`"metadata":{"a":"b"}`, `"issueToken":true`, `"keepUntil"`, `"endAt"`},
		"info":     {"search "},
		"lifetime": {`"keepUntil"`, `"endAt"`},
		"suspend":  {`"suspend":true`},
		"link":     {`"link":{"port":3000,"expirationSeconds":30}`},
		"end":      {`"now":true`},
	} {
		w := newWorld(t, stateful)
		w.Previews = preview.Domain{Scheme: "https", Host: "previews.example"}
		url := "/api/" + action + "/team/agent/s"
		assert.Regexp(t, `^400 .*unknown field .*prot`, w.send(http.MethodPost, url, `{"prot": 1}`), action)
		assert.Empty(t, w.heard(), action)
		assert.Regexp(t, "^200 ", w.send(http.MethodPost, url, body), action)
		for _, part := range sent {
			assert.Contains(t, w.heard(), part, action)
		}
	}
}

func TestNativeActions_BadInput_IsNamed(t *testing.T) {
	w := newWorld(t, stateful)
	post := func(url, body string) string { return w.send(http.MethodPost, url, body) }
	for want, said := range map[string]string{
		`^400 .*unknown field .*metdata`:   post("/api/acquire/team/agent/s", `{"settings": {"metdata": {}}}`),
		`^400 .*must be between 0`:         post("/api/lifetime/team/agent/s", `{"keepForSeconds": -1}`),
		`^400 .*not a valid label value`:   post("/api/info/team/agent/a%20b", ""),
		`^400 .*not a valid namespace`:     post("/api/search/a%2Fb/agent", ""),
		`^409 .*Reason:.PreviewsDisabled.`: post("/api/link/team/agent/s", `{"port": 80}`),
	} {
		assert.Regexp(t, want, said)
	}
	assert.Empty(t, w.heard())
}
