package calllog

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"encoding/json/jsontext"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
)

const (
	// MaxMessage is the size of the largest message that the tool server accepts.
	MaxMessage = 4 << 20
	// HeadBytes is how much of each message of an answer NoteMessage needs.
	HeadBytes = 96

	smallMessage = 64 << 10
)

// unlogged are the routes that carry input, or only ask about what has been logged.
var unlogged = map[string]bool{
	"GET /health": true, "GET /contexts": true,
	"POST /process.Process/List": true, "POST /process.Process/Update": true, "POST /process.Process/CloseStdin": true,
	"POST /process.Process/SendInput": true, "POST /process.Process/StreamInput": true,
	"POST /filesystem.Filesystem/GetWatcherEvents": true, "POST /filesystem.Filesystem/RemoveWatcher": true,
}

// OfRequest describes a request for the tool server's HTTP front, as far as its URL does. It returns nil for a request
// that is not logged. If hasMessage is true, the rest is in the message with which the body begins.
func OfRequest(r *http.Request) (_ *Entry, hasMessage bool) {
	path := r.URL.Path
	operation := r.Method + " " + path
	switch {
	case unlogged[operation]:
		return nil, false
	case strings.HasPrefix(path, "/process."):
		e := newEntry(kindCommand, operation)
		e.detaches = r.PathValue("name") == "Start" || r.PathValue("name") == "Connect"
		return e, true
	case strings.HasPrefix(path, "/filesystem."):
		return newEntry(kindFile, operation), true
	case path == "/files", path == "/archive":
		e := newEntry(kindFile, operation)
		e.addPaths(r.URL.Query().Get("path"))
		return e, false
	default:
		return newEntry(kindCode, operation), path == "/execute"
	}
}

// largeTurns limits how many large messages are decoded at once, because each can take many times its size.
var largeTurns = make(chan struct{}, 2)

func takeTurn(message []byte) (done func()) {
	if len(message) <= smallMessage && !isGzip(message) {
		return func() {}
	}
	largeTurns <- struct{}{}
	return func() { <-largeTurns }
}

func isGzip(message []byte) bool { return bytes.HasPrefix(message, []byte{0x1f, 0x8b}) }

// NoteRequest adds the message of a request, without its envelope. It decodes the message as the tool server does, so
// that no spelling can make the two differ.
func (e *Entry) NoteRequest(message []byte) {
	defer takeTurn(message)()
	var text io.Reader = bytes.NewReader(message)
	if isGzip(message) {
		unpacked, err := gzip.NewReader(text)
		if err != nil {
			e.Unreadable = true
			return
		}
		text = io.LimitReader(unpacked, MaxMessage)
	}
	var in struct {
		Process struct {
			Cmd, Cwd string
			Args     []string
			PID      int
		}
		Path, Source, Destination string
		Code, Language            string
	}
	e.Unreadable = json.NewDecoder(text).Decode(&in) != nil
	switch e.Kind {
	case kindCommand:
		e.setCommand(commandLine(in.Process.Cmd, in.Process.Args), in.Process.Cwd)
		e.PID = in.Process.PID
	case kindCode:
		e.setCode(in.Code, in.Language)
	default:
		e.addPaths(in.Path, in.Source, in.Destination)
	}
}

// NoteStatus adds the HTTP status of an answer.
func (e *Entry) NoteStatus(status int) {
	if status >= http.StatusBadRequest {
		e.Result = Failed
	}
}

// errorMessage matches the end of a Connect stream with an error, and an exception of code.
var errorMessage = regexp.MustCompile(`^\{"(error|name)":`)

// NoteMessage adds the beginning of one message of a streamed answer. The rest could be output, and large.
func (e *Entry) NoteMessage(head []byte) {
	if errorMessage.Match(head) {
		e.Result = Failed
	}
	// The head may end within a value, so it is read token by token and not as a processapi.Response.
	tokens := jsontext.NewDecoder(bytes.NewBuffer(head))
	for {
		token, err := tokens.ReadToken()
		if err != nil {
			return
		}
		number, err := strconv.Atoi(token.String())
		if token.Kind() != '0' || err != nil {
			continue
		}
		switch tokens.StackPointer() {
		case "/event/start/pid":
			e.setPID(number)
		case "/event/end/exitCode":
			e.setExitCode(number)
		}
	}
}
