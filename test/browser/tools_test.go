package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

// agent calls a browser's tools.
type agent struct {
	*testing.T
	session *mcp.ClientSession
}

func (w *world) tools(args ...string) agent {
	p := w.ready(w.start(args...))
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(w.Context(), &mcp.StreamableClientTransport{Endpoint: "http://" + p.addr + "/mcp"}, nil)
	require.NoError(w, err)
	w.Cleanup(func() { _ = session.Close() })
	return agent{w.T, session}
}

// call gives a tool's text, or the type of its picture.
func (a agent) call(tool, arguments string) string {
	a.Helper()
	params := &mcp.CallToolParams{Name: tool, Arguments: json.RawMessage(arguments)}
	result, err := a.session.CallTool(waittest.Context(a), params)
	require.NoError(a, err)
	if picture, ok := result.Content[0].(*mcp.ImageContent); ok {
		return picture.MIMEType
	}
	return map[bool]string{true: "error: "}[result.IsError] + result.Content[0].(*mcp.TextContent).Text
}

// readsUntil reads the page until it matches a pattern, unless the last answer does already, and returns that answer.
func (a agent) readsUntil(pattern, answer string) string {
	a.Helper()
	wanted, deadline := regexp.MustCompile(pattern), time.Now().Add(waittest.Patience)
	for !wanted.MatchString(answer) && time.Now().Before(deadline) {
		answer = a.call("read_page", `{}`)
	}
	return answer
}

func TestTools_AnAgentReadsClicksAndTypes(t *testing.T) {
	w := newWorld(t)
	w.forum.Page("/long", strings.Repeat("word ", 5000)+"<p hidden>unseen</p>the end")
	a := w.tools("-signed-out-prefixes=https://other.example.com/," + doubles.ForumSignIn)
	pageReacts := map[string]bool{"click": true, "go_back": true, "answer_dialog": true, "press_key": true}
	for _, step := range [][3]string{
		{"navigate", `{"url":"https://forum.example.com/"}`, `(?s)^URL: .*/login\nThe browser is signed out.*kubectl sandbox enrol forum.*\[1\] text "Name".*\[4\] submit "Sign in"`},
		{"click", `{"ref":6}`, `(?s)^URL: .*/help\n.*Any name will do`},
		{"go_back", `{}`, `^URL: .*/login\n`},
		{"click", `{"ref":7}`, `dialog \(prompt\).*Your address\?$`},
		{"answer_dialog", `{"accept":true,"text":"me"}`, `^URL: .*/login#me\n`},
		{"type", `{"ref":1,"text":"wrong"}`, `"Name" value "wrong"`},
		{"type", `{"ref":1,"text":"ann"}`, `"Name" value "ann"`},
		{"type", `{"ref":3,"text":"Deutsch"}`, `chosen "Deutsch"`},
		{"type", `{"ref":3,"text":"Latin"}`, `^error: the select has no option`},
		{"type", `{"ref":2,"text":"` + doubles.ForumPassword + `"}`, `\[2\] password "Password" *\n`},
		{"press_key", `{"key":"F13"}`, `^error: there is no key`},
		{"press_key", `{"key":"Enter"}`, `^URL: .*/welcome\nTitle: The Forum\n\nWelcome, ann\nYour language is Deutsch.$`},
		{"screenshot", `{}`, `^image/jpeg$`},
		{"click", `{"ref":1}`, `^error: the page has no element`},
		{"navigate", `{"url":"https://forum.example.com/long"}`, `offset 20000 gives more.$`},
		{"read_page", `{"offset":20000}`, `word the end$`},
		{"navigate", `{"url":"https://partner.example.com/"}`, `^error: .*cannot be loaded`},
		{"navigate", `{"url":"file:///etc/passwd"}`, `^error: give a URL`},
		{"navigate", `{"url":"javascript:document.cookie"}`, `^error: give a URL`},
	} {
		answer := a.call(step[0], step[1])
		if pageReacts[step[0]] && !strings.HasPrefix(step[2], "^error") {
			// A tool waits only briefly for the page to begin its reaction. On a slow machine, an agent reads again.
			assert.Regexp(t, "^(URL: |error: the page does not answer)", answer, "%s %s", step[0], step[1])
			answer = a.readsUntil(step[2], answer)
		}
		assert.Regexp(t, step[2], answer, "%s %s", step[0], step[1])
	}
}

func TestTools_ACallIsCancelledWhileItWaits_ItDoesNotClick(t *testing.T) {
	w := newWorld(t)
	loading, loaded, clicked := make(chan struct{}), make(chan struct{}), make(chan struct{}, 1)
	w.forum.Page("/shop", `<a href=/wait>Wait</a> <a href=/pay>Pay</a>`)
	w.forum.HandleFunc("/wait", func(out http.ResponseWriter, _ *http.Request) {
		close(loading)
		select {
		case <-loaded:
		case <-t.Context().Done():
		}
		out.WriteHeader(http.StatusNoContent) // the page stays
	})
	w.forum.HandleFunc("/pay", func(http.ResponseWriter, *http.Request) { clicked <- struct{}{} })
	p := w.ready(w.start())
	post := func(message string) string {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+p.addr+"/mcp", strings.NewReader(message))
		require.NoError(t, err)
		request.Header.Set("Mcp-Session-Id", "agent")
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			return err.Error()
		}
		defer func() { _ = answer.Body.Close() }()
		text, _ := io.ReadAll(answer.Body)
		return string(text)
	}
	begin := func(id int, tool, arguments string) <-chan string {
		answered := make(chan string, 1)
		go func() {
			answered <- post(fmt.Sprintf(`{"jsonrpc":"2.0","id":%d,"method":"tools/call","params":{"name":%q,"arguments":%s}}`, id, tool, arguments))
		}()
		return answered
	}
	require.Contains(t, waittest.Receive(t, begin(1, "navigate", `{"url":"https://forum.example.com/shop"}`)), "Pay")
	first := begin(2, "click", `{"ref":1}`)
	waittest.Receive(t, loading)
	second := begin(3, "click", `{"ref":2}`)
	require.Eventually(t, func() bool { // the cancellation may overtake its call
		post(`{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":3}}`)
		return len(second) > 0
	}, waittest.Patience, 10*time.Millisecond)
	close(loaded)
	waittest.Receive(t, first)
	assert.Contains(t, waittest.Receive(t, begin(4, "press_key", `{"key":"Escape"}`)), "/shop")
	assert.Empty(t, clicked)
}
