package browser

import (
	"context"
	"crypto/subtle"
	_ "embed"
	"errors"
	"html/template"
	"net/http"
	"sync"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/gorilla/websocket"
)

var (
	//go:embed view.html
	viewHTML string
	//go:embed view.js
	viewScript string

	viewPage = template.Must(template.New("view").Parse(viewHTML))
)

const (
	maxRequestBytes = 256 << 10
	// heartbeat is how often the view says something at least, so that nothing on the way closes its socket.
	heartbeat = 10 * time.Second
	// keyTimeout is how long a new socket may take to show the key, and farewell how long a page may take to read that the enrolment has ended.
	keyTimeout, farewell = 10 * time.Second, 3 * time.Second
)

// request is a message of the page. The first has only the key, and each later one is a call.
type request struct {
	Key    string  `json:"key"`
	ID     int     `json:"id"`
	Call   string  `json:"call"`
	Events []event `json:"events"` // for input
	Accept bool    `json:"accept"` // for dialog; for done, that the person has confirmed
	Text   string  `json:"text"`   // for dialog
}

// reply is the answer to a call.
type reply struct {
	ID        int    `json:"id"`
	Error     string `json:"error,omitempty"`
	StillAsks bool   `json:"stillAsks,omitempty"`
}

// errStillAsks is the answer to a Done that may have come too early. It would replace a good session by none.
var errStillAsks = errors.New("the page still asks for a password")

// view serves the page and its WebSocket. The page has an origin of its own, and could read no other answer: kube-apiserver removes the headers of CORS.
func (e *enrolment) view() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		_ = viewPage.Execute(w, map[string]any{"Connection": e.Connection, "Key": e.key, "Script": template.JS(viewScript)}) // it fails if the person has gone
	})
	mux.HandleFunc("GET /socket", e.socket)
	return mux
}

// viewer is a page that is open.
type viewer struct {
	conn    *websocket.Conn
	writing sync.Mutex
}

// send ignores errors, because the next read has them too.
func (v *viewer) send(message any) {
	v.writing.Lock()
	defer v.writing.Unlock()
	_ = v.conn.WriteJSON(message)
}

// socket serves a page that knows the key. Any site that the person has open can reach their kubectl proxy, and claim the page's origin, which is null.
func (e *enrolment) socket(w http.ResponseWriter, r *http.Request) {
	e.viewers.Add(1)
	defer e.viewers.Done()
	conn, err := (&websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}).Upgrade(w, r, nil)
	if err != nil {
		return // it has answered
	}
	hangUp := func() { _ = conn.Close() }
	defer hangUp()
	defer context.AfterFunc(e.running, func() { time.AfterFunc(farewell, hangUp) })()
	conn.SetReadLimit(maxRequestBytes)
	v, first, silence := &viewer{conn: conn}, request{}, time.AfterFunc(keyTimeout, hangUp)
	if conn.ReadJSON(&first) != nil || subtle.ConstantTimeCompare([]byte(first.Key), []byte(e.key)) != 1 {
		v.send(news{Ended: "this page belongs to another enrolment: load it again"})
		return
	}
	silence.Stop()
	go e.stream(r.Context(), v)
	for {
		var next request
		if conn.ReadJSON(&next) != nil {
			return
		}
		go func() { v.send(e.answer(&next)) }() // a click waits for the dialog that it has opened
	}
}

func (e *enrolment) answer(r *request) reply {
	var err error
	switch r.Call {
	case "input":
		err = e.tabs.dispatch(r.Events)
	case "back":
		err = e.tabs.back()
	case "reload":
		_, err = call(e.tabs.current().ctx, page.Reload, page.ReloadParams{})
	case "dialog":
		err = e.tabs.answer(r.Accept, r.Text)
	case "done":
		err = e.done(r)
	default:
		err = errors.New("there is no such call")
	}
	if err == nil || errors.Is(err, errStored) {
		return reply{ID: r.ID}
	}
	return reply{ID: r.ID, Error: err.Error(), StillAsks: errors.Is(err, errStillAsks)}
}

func (e *enrolment) done(r *request) error {
	const asksForPassword = `() => [...document.querySelectorAll("input[type=password]")].some(field => field.checkVisibility())`
	if e.tabs.current().Dialog != nil { // the page answers nothing meanwhile
		return errors.New("the site waits for an answer to its dialog")
	}
	if !r.Accept {
		if asks, _ := evaluate[bool](e.tabs.current().ctx, asksForPassword, nil); asks { // a page that does not answer asks for nothing
			return errStillAsks
		}
	}
	return e.store()
}

// news is a message to the page that answers no call.
type news struct {
	screen
	SecondsLeft float64 `json:"secondsLeft"`
	Stored      bool    `json:"stored"`
	Ended       string  `json:"ended"` // why the enrolment has ended; empty while it has not
}

// stream sends each change until the enrolment ends. A viewer that is slow gets only the latest.
func (e *enrolment) stream(ctx context.Context, v *viewer) {
	for sent := (*byte)(nil); ; {
		shown, changed := e.tabs.watch()
		next, cause := news{screen: shown.screen, SecondsLeft: time.Until(e.deadline).Seconds()}, context.Cause(e.running)
		if cause != nil {
			next = news{Stored: errors.Is(cause, errStored), Ended: cause.Error()}
		}
		if len(next.Picture) > 0 && sent == &next.Picture[0] {
			next.Picture = nil
		} else if len(next.Picture) > 0 {
			sent = &next.Picture[0]
		}
		if v.send(next); cause != nil {
			return
		}
		select {
		case <-changed:
		case <-time.After(heartbeat):
		case <-e.running.Done():
		case <-ctx.Done():
			return
		}
	}
}
