package front

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/interpreter"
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
	TimeoutMs codeTimeout `json:"timeout_ms"`
}

// codeTimeout also tells the callers apart: every release of our packages sends the field, if only as null, and none of
// E2B's SDKs does. A header would not do, because released packages send none, and released gateways pass none on.
type codeTimeout struct {
	milliseconds int64
	present      bool
}

func (t *codeTimeout) UnmarshalJSON(data []byte) error {
	t.present = true
	return json.Unmarshal(data, &t.milliseconds)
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
	out := &eventWriter{w: w, failed: cancel, e2b: !in.TimeoutMs.present}
	defer out.keepAlive()()
	request := interpreter.Request{
		Code: in.Code, Context: in.ContextID, Language: in.Language, Env: in.EnvVars,
		Timeout: timeoutOf(in.TimeoutMs.milliseconds), E2B: out.e2b,
	}
	if isE2B(ctx) {
		request.Dir = f.e2bWorkdir()
		// If the sandbox is killed before an answer has begun, the gateway sends a 502, for which the SDKs advise a
		// longer timeout.
		out.write(interpreter.Event{Type: "keepalive"})
	}
	if err := f.Interpreter.Run(ctx, request, out.write); errors.Is(err, interpreter.ErrLanguage) {
		out.refuse("UnsupportedLanguage", err)
	} else if err != nil {
		out.refuse("InterpreterUnavailable", err)
	} else if notice := f.addNotices(f.Template.AddFailure("")); notice != "" {
		out.writeLine(outputLine{interpreter.EventStderr, notice + "\n", time.Now().UnixNano(), notice})
	}
	abortIf(f.Serving.Err()) // the code may have failed because of the shutdown
	out.write(interpreter.Event{Type: "end_of_execution"})
	return nil
}

// eventWriter writes the lines of one answer.
type eventWriter struct {
	mu     sync.Mutex
	w      http.ResponseWriter
	failed func()
	e2b    bool // the caller is one of E2B's SDKs
}

// outputLine has output. Our packages take its notice instead, if it has one.
type outputLine struct {
	Type      string `json:"type"`
	Text      string `json:"text"`
	Timestamp int64  `json:"timestamp"`
	Notice    string `json:"notice,omitempty"`
}

func (e *eventWriter) write(event interpreter.Event) { e.writeLine(e.onWire(event)) }

func (e *eventWriter) writeLine(message any) {
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false) // escapes could make a line six times as long, and too long for our packages
	_ = encoder.Encode(message)  // all of it came from JSON
	e.mu.Lock()
	defer e.mu.Unlock()
	connection := http.NewResponseController(e.w)
	e.w.Header().Set("Content-Type", "application/x-ndjson")
	_ = connection.SetWriteDeadline(time.Now().Add(codeWriteTimeout))
	_, err := e.w.Write(asASCII(line.Bytes()))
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

// onWire returns an event with what E2B's Python SDK demands of its type.
func (e *eventWriter) onWire(event interpreter.Event) any {
	switch {
	case event.Type == interpreter.EventStdout, event.Type == interpreter.EventStderr:
		return outputLine{Type: event.Type, Text: event.Text, Timestamp: time.Now().UnixNano()}
	case event.Type == interpreter.EventError:
		return map[string]any{
			"type": event.Type, "name": event.Name, "value": event.Value, "traceback": event.Traceback,
			"timed_out": event.TimedOut, "out_of_memory": event.OutOfMemory,
		}
	case event.Type == interpreter.EventResult && e.e2b:
		return resultForE2B(event)
	}
	return event
}

// resultForE2B returns the fields of a result as E2B's SDKs expect them.
func resultForE2B(result interpreter.Event) map[string]json.RawMessage {
	var fields map[string]json.RawMessage
	encoded, _ := json.Marshal(result) // all of it came from JSON
	_ = json.Unmarshal(encoded, &fields)
	// E2B removes the quotes around any text, and leaves the escapes in it.
	if text := result.Text; len(text) > 1 && text[0] == text[len(text)-1] && (text[0] == '\'' || text[0] == '"') {
		fields["text"], _ = json.Marshal(text[1 : len(text)-1])
	}
	// The Python SDK reads the field extra. The JavaScript SDK ignores it, and collects the fields it does not know.
	for mimeType, value := range result.Extra {
		if strings.Contains(mimeType, "/") {
			fields[mimeType] = value
		}
	}
	return fields
}

// asASCII escapes all other characters of a JSON text, because E2B's SDK decodes each piece of the answer by itself.
func asASCII(text []byte) []byte {
	out := make([]byte, 0, len(text))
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

// contextDir returns the absolute form of a context's folder. Code runs as the default user, whomever a request names.
func (f *Front) contextDir(ctx context.Context, dir string) string {
	files := *f.Runner.Files
	if isE2B(ctx) {
		files.Workdir = f.e2bWorkdir()
	}
	return files.Resolve(dir)
}

func (f *Front) describeContext(ctx context.Context, c *interpreter.Context) map[string]string {
	return map[string]string{"id": c.ID, "language": c.Language, "cwd": f.contextDir(ctx, c.Dir)}
}

func (f *Front) createContext(w http.ResponseWriter, r *http.Request) error {
	in, err := readCodeRequest(w, r)
	if err != nil {
		return err
	}
	c, err := f.Interpreter.CreateFor(in.Language, f.contextDir(r.Context(), in.Cwd))
	switch {
	case errors.Is(err, interpreter.ErrTooMany):
		return err
	case err != nil: // E2B's SDK shows the message of no other status.
		writeJSON(w, http.StatusNotFound, errorBody{Code: http.StatusNotFound, Message: err.Error()})
	default:
		writeJSON(w, http.StatusOK, f.describeContext(r.Context(), c))
	}
	return nil
}

func (f *Front) listContexts(w http.ResponseWriter, r *http.Request) error {
	var all []map[string]string
	for _, c := range f.Interpreter.List() {
		all = append(all, f.describeContext(r.Context(), c))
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
