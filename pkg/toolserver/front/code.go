package front

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/interpreter"
)

// codeWriteTimeout is how long code waits for a caller that does not read its output.
const codeWriteTimeout = 30 * time.Second

type codeRequest struct {
	Code      string
	ContextID string `json:"context_id"`
	Language  string
	EnvVars   map[string]string `json:"env_vars"`
	Cwd       string
	// TimeoutMs is ours. E2B's SDKs close the connection instead, which interrupts the code too.
	TimeoutMs int64 `json:"timeout_ms"`
}

func readCodeRequest(w http.ResponseWriter, r *http.Request) (in codeRequest, _ error) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMessage))
	if err == nil && len(body) > 0 {
		err = json.Unmarshal(body, &in)
	}
	if err != nil {
		return in, invalid("reading the request: %v: send JSON of at most 4 MiB, and upload larger data as a file", err)
	}
	return in, nil
}

// execute answers with a line of JSON for each event. A refusal is such an event too, because E2B's SDK shows nothing of an error's body.
func (f *Front) execute(w http.ResponseWriter, r *http.Request) error {
	in, err := readCodeRequest(w, r)
	if err != nil {
		return err
	}
	if _, err := f.Interpreter.Find(in.ContextID); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	out := &eventWriter{w: w, failed: cancel}
	defer out.keepAlive()()
	request := interpreter.Request{Code: in.Code, Context: in.ContextID, Env: in.EnvVars, Timeout: timeoutOf(in.TimeoutMs)}
	if err := interpreter.CheckLanguage(in.Language); err != nil {
		out.refuse("UnsupportedLanguage", err)
	} else if err := f.Interpreter.Run(ctx, request, out.write); err != nil {
		out.refuse("InterpreterUnavailable", err)
	}
	out.write(interpreter.Event{Type: "end_of_execution"})
	return nil
}

// eventWriter writes the lines of one answer.
type eventWriter struct {
	mu     sync.Mutex
	w      http.ResponseWriter
	failed func()
}

func (e *eventWriter) write(event interpreter.Event) {
	line, _ := json.Marshal(wireEvent{Event: event, Timestamp: time.Now().UnixNano()}) // all of it came from JSON
	e.mu.Lock()
	defer e.mu.Unlock()
	connection := http.NewResponseController(e.w)
	e.w.Header().Set("Content-Type", "application/x-ndjson")
	_ = connection.SetWriteDeadline(time.Now().Add(codeWriteTimeout))
	_, err := e.w.Write(append(asASCII(line), '\n'))
	if errors.Join(err, connection.Flush()) != nil {
		e.failed()
	}
	_ = connection.SetWriteDeadline(time.Time{})
}

func (e *eventWriter) refuse(name string, err error) {
	e.write(interpreter.Event{Type: interpreter.EventError, Name: name, Value: err.Error(), Traceback: name + ": " + err.Error()})
}

// keepAlive writes a line that clients ignore, now and then. It writes nothing once stop has returned.
func (e *eventWriter) keepAlive() (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for ticks := time.Tick(maxKeepAlive); ; {
			select {
			case <-ticks:
				e.write(interpreter.Event{Type: "keepalive"})
			case <-stopped:
				return
			}
		}
	}()
	return func() { stopped <- struct{}{} }
}

// wireEvent is an event with what E2B's Python SDK demands of its type.
type wireEvent struct {
	interpreter.Event
	Timestamp int64
}

func (e wireEvent) MarshalJSON() ([]byte, error) {
	switch e.Type {
	case interpreter.EventStdout, interpreter.EventStderr:
		return json.Marshal(map[string]any{"type": e.Type, "text": e.Text, "timestamp": e.Timestamp})
	case interpreter.EventError:
		return json.Marshal(map[string]any{
			"type": e.Type, "name": e.Name, "value": e.Value, "traceback": e.Traceback,
			"timed_out": e.TimedOut, "out_of_memory": e.OutOfMemory,
		})
	}
	return json.Marshal(e.Event)
}

// asASCII escapes all other characters of a JSON text, because E2B's SDK decodes each piece of the answer by itself.
func asASCII(text []byte) []byte {
	out := make([]byte, 0, len(text)+1)
	for _, r := range string(text) {
		if r < utf8.RuneSelf {
			out = append(out, byte(r))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	return out
}

func (f *Front) describeContext(c *interpreter.Context) map[string]string {
	return map[string]string{"id": c.ID, "language": interpreter.Language, "cwd": f.Files.Resolve(c.Dir)}
}

func (f *Front) createContext(w http.ResponseWriter, r *http.Request) error {
	in, err := readCodeRequest(w, r)
	if err != nil {
		return err
	}
	var c *interpreter.Context
	if err = interpreter.CheckLanguage(in.Language); err == nil {
		c, err = f.Interpreter.Create(in.Cwd)
	}
	switch {
	case errors.Is(err, interpreter.ErrTooMany):
		return err
	case err != nil: // E2B's SDK shows the message of no other status.
		writeJSON(w, http.StatusNotFound, errorBody{Code: http.StatusNotFound, Message: err.Error()})
	default:
		writeJSON(w, http.StatusOK, f.describeContext(c))
	}
	return nil
}

func (f *Front) listContexts(w http.ResponseWriter, _ *http.Request) error {
	var all []map[string]string
	for _, c := range f.Interpreter.List() {
		all = append(all, f.describeContext(c))
	}
	writeJSON(w, http.StatusOK, all)
	return nil
}

func (f *Front) removeContext(w http.ResponseWriter, r *http.Request) error {
	return f.changeContext(w, r, f.Interpreter.Remove)
}

func (f *Front) restartContext(w http.ResponseWriter, r *http.Request) error {
	return f.changeContext(w, r, (*interpreter.Context).Restart)
}

func (f *Front) changeContext(w http.ResponseWriter, r *http.Request, change func(*interpreter.Context)) error {
	c, err := f.Interpreter.Find(r.PathValue("id"))
	if err != nil {
		return err
	}
	change(c)
	w.WriteHeader(http.StatusNoContent)
	return nil
}
