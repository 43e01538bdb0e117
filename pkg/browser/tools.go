package browser

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
)

var (
	//go:embed read.js
	readScript string

	keyNames = map[string]string{
		"Enter": kb.Enter, "Tab": kb.Tab, "Escape": kb.Escape, "Backspace": kb.Backspace, "Space": " ", "PageUp": kb.PageUp, "PageDown": kb.PageDown,
		"ArrowUp": kb.ArrowUp, "ArrowDown": kb.ArrowDown, "ArrowLeft": kb.ArrowLeft, "ArrowRight": kb.ArrowRight,
	}
)

const (
	// loadTimeout is for a page to load, and settleTime for one to begin with that after an action.
	loadTimeout, settleTime = 30 * time.Second, 200 * time.Millisecond
	// maxText is how many characters of a page one call gives.
	maxText = 20_000
)

// tools give an agent the browser, one call at a time.
type tools struct {
	*Options
	tabs     *tabs
	turn     chan struct{} // full while an action runs
	requests mcpserver.StatelessRequests
}

func (o *Options) serveTools(ctx context.Context) error {
	root, stop, err := startChromium(o.Chromium)
	if err != nil {
		return err
	}
	defer stop()
	if err := signIn(root, o.StateFile); err != nil {
		return err
	}
	t := &tools{Options: o, turn: make(chan struct{}, 1)}
	if t.tabs, err = newTabs(root, false, blank); err != nil {
		return fmt.Errorf("opening a tab: %w", err)
	}
	listener, err := net.Listen("tcp", o.Addr)
	if err != nil {
		return fmt.Errorf("listening: %w", err)
	}
	log.Printf("serving http://%s/mcp", listener.Addr())
	serving, end := context.WithCancel(root)
	defer context.AfterFunc(ctx, end)()
	if err := serve(serving, listener, t.handler()); err != nil || ctx.Err() != nil {
		return err
	}
	return errBrowserEnded
}

func signIn(root context.Context, stateFile string) error {
	if stateFile == "" {
		return nil
	}
	text, err := os.ReadFile(stateFile)
	if err != nil {
		return fmt.Errorf("reading the session: %w", err)
	}
	var state browsersession.State
	if json.Unmarshal(text, &state) != nil { // the decoder's error could quote a cookie
		return fmt.Errorf("%s has no browser session: sign in again", stateFile)
	}
	return restore(root, &state)
}

// The arguments of the tools.
type (
	navigateArgs struct {
		URL string `json:"url" jsonschema:"must begin with https://"`
	}
	readArgs struct {
		Offset int `json:"offset,omitempty" jsonschema:"how many characters of the page to skip"`
	}
	clickArgs struct {
		Ref int `json:"ref" jsonschema:"the element's number in the page text that was last returned"`
	}
	typeArgs struct {
		Ref    int    `json:"ref" jsonschema:"the field's number in the page text that was last returned"`
		Text   string `json:"text" jsonschema:"replaces the field's content; for a select, the text of an option"`
		Submit bool   `json:"submit,omitempty" jsonschema:"press Enter afterwards"`
	}
	keyArgs struct {
		Key string `json:"key" jsonschema:"Enter, Tab, Escape, Backspace, Space, PageUp, PageDown, ArrowUp, ArrowDown, ArrowLeft or ArrowRight"`
	}
	dialogArgs struct {
		Accept bool   `json:"accept" jsonschema:"true for OK, false for Cancel"`
		Text   string `json:"text,omitempty" jsonschema:"the answer to a prompt"`
	}
)

func (t *tools) handler() http.Handler {
	server := mcpserver.Wrap(mcp.NewServer(&mcp.Implementation{Name: "sandbox-browser", Version: version.Version}, &mcp.ServerOptions{
		Instructions: "A browser that reaches only the hosts of its Connection. Each tool answers with the page's text, in which [1], [2] and so on mark what can be clicked or typed into.",
		Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}},
	}))
	readOnly := &mcp.ToolAnnotations{ReadOnlyHint: true}
	mcpserver.AddTool(server, &mcp.Tool{Name: "navigate", Description: "Open a page."}, acting(t, navigate))
	mcpserver.AddTool(server, &mcp.Tool{Name: "click", Description: "Click a link, a button or a checkbox."}, acting(t, click))
	mcpserver.AddTool(server, &mcp.Tool{Name: "type", Description: "Fill in a field, or choose an option."}, acting(t, fill))
	mcpserver.AddTool(server, &mcp.Tool{Name: "press_key", Description: "Press a key."}, acting(t, press))
	mcpserver.AddTool(server, &mcp.Tool{Name: "go_back", Description: "Go back to the previous page, or close the window if it has none."},
		acting(t, func(context.Context, struct{}) error { return t.tabs.back() }))
	mcpserver.AddTool(server, &mcp.Tool{Name: "answer_dialog", Description: "Answer the page's alert, confirm or prompt."},
		acting(t, func(_ context.Context, in dialogArgs) error { return t.tabs.answer(in.Accept, in.Text) }))
	mcpserver.AddTool(server, &mcp.Tool{Name: "read_page", Description: "Read the page again, or more of a long one.", Annotations: readOnly},
		func(_ context.Context, _ *mcp.CallToolRequest, in readArgs) (*mcp.CallToolResult, any, error) {
			return t.read(in.Offset)
		})
	mcpserver.AddTool(server, &mcp.Tool{Name: "screenshot", Description: "Take a screenshot of the window.", Annotations: readOnly}, t.screenshot)
	serveMCP := mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server.Server },
		&mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true})
	mux := healthy()
	mux.HandleFunc("/mcp", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
		if err != nil || r.Header.Get("Origin") != "" {
			http.Error(w, "send at most 256 KiB, and not from a web page", http.StatusBadRequest)
			return
		}
		r, done := t.requests.Begin(w, r, body)
		defer done()
		serveMCP.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestKey{}, r.Context())))
	})
	return mux
}

// requestKey has the context of a call's HTTP request. The SDK's own context ends with that for the newest revision only, and never for a
// notifications/cancelled.
type requestKey struct{}

// awaitTurn waits until no other action runs. It fails if the call is cancelled first, so that it does nothing as the signed-in person.
func (t *tools) awaitTurn(request context.Context) (done func(), err error) {
	select {
	case t.turn <- struct{}{}:
		if request.Err() == nil {
			return func() { <-t.turn }, nil
		}
		<-t.turn
	case <-request.Done():
	}
	return nil, errors.New("the call was cancelled before it did anything")
}

// acting makes a tool of an action in the tab in front. The tool answers with the page, once that has loaded or shows a dialog.
func acting[In any](t *tools, act func(tab context.Context, in In) error) mcp.ToolHandlerFor[In, any] {
	return func(call context.Context, _ *mcp.CallToolRequest, in In) (*mcp.CallToolResult, any, error) {
		request := call.Value(requestKey{}).(context.Context)
		done, err := t.awaitTurn(request)
		if err != nil {
			return nil, nil, err
		}
		defer done()
		before := t.tabs.current()
		ctx, cancel := context.WithTimeout(before.ctx, loadTimeout)
		defer cancel()
		defer context.AfterFunc(request, cancel)()
		acted, settled := make(chan error, 1), (<-chan time.Time)(nil)
		go func() { acted <- act(ctx, in) }() // an action that opens a dialog returns only after the dialog
		for quiet := false; ; {
			now, changed := t.tabs.watch()
			if now.Dialog != nil && now.Dialog != before.Dialog || quiet && !now.Loading {
				return t.read(0)
			}
			select {
			case err := <-acted:
				if settled = time.After(settleTime); err != nil {
					return nil, nil, err
				}
			case <-settled:
				quiet = true
			case <-changed:
			case <-ctx.Done():
				if request.Err() != nil {
					return nil, nil, errors.New("the call was cancelled, and may have partly taken effect: call read_page")
				}
				return t.read(0)
			}
		}
	}
}

func navigate(tab context.Context, in navigateArgs) error {
	if parsed, err := url.Parse(in.URL); err != nil || parsed.Scheme != "https" && parsed.Scheme != "http" {
		return errors.New("give a URL that begins with https://")
	}
	_, err := chromedp.Call(tab, page.Navigate, page.NavigateParams{URL: in.URL}) // a page that cannot be loaded says so when it is read
	return err
}

// element begins a function of JavaScript whose argument has the ref of an element of the last read.
const element = `args => { const e = window[Symbol.for("omnia.elements")]?.[args.ref - 1]; if (!e?.isConnected) return null; e.scrollIntoView({block: "center", behavior: "instant"}); `

var errNoElement = errors.New("the page has no element with this ref now: call read_page")

func click(tab context.Context, in clickArgs) error {
	at, err := evaluate[[]float64](tab, element+`const box = e.getClientRects()[0]; return box ? [box.x + box.width / 2, box.y + box.height / 2] : null }`, in)
	if err != nil || len(at) != 2 {
		return errNoElement
	}
	if err := tab.Err(); err != nil { // a busy page can hold up the script for seconds
		return err
	}
	return chromedp.Do(tab, chromedp.MouseClickXY(at[0], at[1]))
}

func fill(tab context.Context, in typeArgs) error {
	kind, err := evaluate[string](tab, element+`e.focus();
		if (!(e instanceof HTMLSelectElement)) { e.select ? e.select() : getSelection().selectAllChildren(e); return "field" }
		return [...e.options].some(o => o.text === args.text) ? "select" : "no option" }`, in)
	switch {
	case err != nil:
		return errNoElement
	case tab.Err() != nil:
		return tab.Err()
	case kind == "no option":
		return errors.New("the select has no option with this text: give one as read_page lists it")
	case kind == "field":
		_, err = chromedp.Call(tab, input.InsertText, input.InsertTextParams{Text: in.Text})
	default:
		_, err = evaluate[bool](tab, element+`[...e.options].find(o => o.text === args.text).selected = true;
			for (const type of ["input", "change"]) e.dispatchEvent(new Event(type, {bubbles: true}));
			return true }`, in)
	}
	if err := cmp.Or(err, tab.Err()); err != nil || !in.Submit {
		return err
	}
	return press(tab, keyArgs{"Enter"})
}

func press(tab context.Context, in keyArgs) error {
	if keyNames[in.Key] == "" {
		return fmt.Errorf("there is no key %q: name one of %s, or use type for text", in.Key, strings.Join(slices.Sorted(maps.Keys(keyNames)), ", "))
	}
	return chromedp.Do(tab, chromedp.KeyEvent(keyNames[in.Key]))
}

// read gives the text of the tab in front, from this character on.
func (t *tools) read(offset int) (*mcp.CallToolResult, any, error) {
	now := t.tabs.current()
	text := "URL: " + now.URL + "\n"
	if slices.ContainsFunc(list(t.SignedOutPrefixes), func(prefix string) bool { return strings.HasPrefix(now.URL, prefix) }) {
		text += fmt.Sprintf("The browser is signed out. A person must sign in again with kubectl sandbox enrol %s. "+
			"New sandboxes will then be signed in.\n", t.Connection)
	}
	switch {
	case now.Dialog != nil:
		text += fmt.Sprintf("The page shows a dialog (%s), which answer_dialog closes: %.2000s", now.Dialog.Type, now.Dialog.Message)
	case now.Failed:
		return nil, nil, fmt.Errorf("%.2000s cannot be loaded: "+
			"its host is not allowed by the Connection, does not answer, or has a certificate that is not trusted", now.URL)
	default:
		page, err := evaluate[string](now.ctx, readScript, map[string]int{"offset": max(offset, 0), "limit": maxText})
		if err != nil {
			return nil, nil, errors.New("the page does not answer: call read_page again, or navigate")
		}
		text += page
	}
	return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: text}}}, nil, nil
}

func (t *tools) screenshot(context.Context, *mcp.CallToolRequest, struct{}) (*mcp.CallToolResult, any, error) {
	picture, err := call(t.tabs.current().ctx, page.CaptureScreenshot, page.CaptureScreenshotParams{Format: page.CaptureScreenshotFormatJpeg})
	if err != nil {
		return nil, nil, fmt.Errorf("taking a screenshot: %w: if the page shows a dialog, answer that first", err)
	}
	return &mcp.CallToolResult{Content: []mcp.Content{&mcp.ImageContent{Data: picture.Data, MIMEType: "image/jpeg"}}}, nil, nil
}
