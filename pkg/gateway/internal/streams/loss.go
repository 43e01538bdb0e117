package streams

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/calllog"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// A tool server that has been restarted does not know what the earlier one had, and one that dies cannot say why. So
// the gateway puts the notice of a loss into the streams, in forms that E2B's SDKs understand too.

const (
	// noticeHeader is sent by a client that reads the field notice of a process's first message, and wants the notice
	// in the error for a missing file.
	noticeHeader = "Omnia-Accept-Notice"

	// The content types of the streams of processes and watches, and of code.
	connectStream, codeStream = "application/connect+json", "application/x-ndjson"
	// A message of Connect RPC begins with a byte of flags, and its length in four bytes.
	frameHeader, endOfStream = 5, 2
	// maxAmended is the size of the largest message that gets a notice.
	maxAmended = 64 << 10

	// stoppedMessage must not say "was not found", for which E2B's SDKs advise a longer timeout. Older SDKs do so in
	// any case, so the message itself must say what has happened.
	stoppedMessage = "the sandbox was killed or paused, or has timed out"
)

// assumesFiles reports whether a request is refused after a loss of files. A check of health must not use that up. Nor
// must a request about a process that has run, or one that names only a boot, because the tool server refuses those.
func assumesFiles(r *http.Request) bool {
	procedure, aboutProcesses := strings.CutPrefix(r.URL.Path, "/process.Process/")
	aboutOneThatRan := aboutProcesses && !slices.Contains([]string{"Start", "Run", "List"}, procedure)
	namesOnlyABoot := r.URL.Query().Has("bootID") && r.Header.Get(core.FilesHeader) == ""
	return r.URL.Path != "/health" && !aboutOneThatRan && !namesOnlyABoot
}

// refuseE2B reports a loss in a form whose message E2B's SDKs show, and that they do not take for a missing file.
func refuseE2B(w http.ResponseWriter, r *http.Request, refused core.Refusal) {
	const code = "data_loss"
	switch {
	case r.Header.Get("Content-Type") == connectStream: // the JavaScript SDK ignores the body of any other status
		w.Header().Set("Content-Type", connectStream)
		_, _ = w.Write(errorFrame(code, refused.Message)) // the caller has gone
	case r.URL.Path == "/execute", strings.HasPrefix(r.URL.Path, "/contexts"): // here it reads only that of a 404
		refused.Status = http.StatusNotFound
		edge.WriteRefusal(w, refused.Status, refused)
	default:
		edge.WriteRefusal(w, code, refused)
	}
}

// reportLoss puts an unreported loss into the beginning of an answer, if that has a place for it. Only the result
// of code or of a process counts as reporting it, because clients ignore some errors.
func reportLoss(ctx context.Context, c *core.Call, r *http.Request, answer *http.Response) {
	notice := c.Loss.Notice()
	if notice == "" {
		return
	}
	var start []byte
	var reported bool
	accepted := r.Header.Get(noticeHeader) != ""
	aboutFiles := strings.HasPrefix(r.URL.Path, "/file") || r.URL.Path == "/archive"
	switch kind := answer.Header.Get("Content-Type"); {
	case kind == codeStream:
		now := c.Clock.Now().UnixNano()
		start = jsonLine(map[string]any{"type": "stderr", "text": notice + "\n", "notice": notice, "timestamp": now})
		reported = true
	case kind == connectStream && !aboutFiles:
		start, reported = amendFrame(answer.Body, notice, accepted)
	case answer.StatusCode == http.StatusNotFound && (accepted || !aboutFiles): // a process, a context or a file
		start, _ = io.ReadAll(io.LimitReader(answer.Body, maxAmended)) // the copy meets an error again
		start = amend(start, func(failure map[string]any) { addToError(failure, notice) })
	default:
		return
	}
	answer.Header.Del("Content-Length")
	answer.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), answer.Body), answer.Body}
	if reported {
		c.MarkReported(ctx)
		c.ForgetAnswers(ctx) // a kept answer still has it as unreported
	}
}

// amendFrame reads the first message of a Connect stream. It adds the notice to an error, and to an event if the client
// accepts that.
func amendFrame(stream io.Reader, notice string, accepted bool) (_ []byte, inEvent bool) {
	header, _ := io.ReadAll(io.LimitReader(stream, frameHeader)) // the copy meets an error again
	if len(header) < frameHeader {
		return header, false
	}
	size := int64(binary.BigEndian.Uint32(header[1:]))
	data, _ := io.ReadAll(io.LimitReader(stream, min(size, maxAmended)))
	if int64(len(data)) < size {
		return slices.Concat(header, data), false
	}
	data = amend(data, func(message map[string]any) {
		if failure, failed := message["error"].(map[string]any); failed {
			addToError(failure, notice)
		} else if accepted && message["event"] != nil {
			message["notice"] = notice
			inEvent = true
		}
	})
	return frame(header[0], data), inEvent
}

// amend changes a JSON object. It returns anything else as it is.
func amend(data []byte, change func(map[string]any)) []byte {
	var object map[string]any
	if json.Unmarshal(data, &object) != nil || object == nil {
		return data
	}
	change(object)
	return jsonLine(object)
}

func addToError(failure map[string]any, notice string) {
	message, _ := failure["message"].(string)
	failure["message"] = message + " (" + notice + ")"
}

func jsonLine(message map[string]any) []byte {
	line, _ := json.Marshal(message) // it has only strings, numbers, and what came from JSON
	return append(line, '\n')
}

func frame(flags byte, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{flags}, uint32(len(data))), data...)
}

// explainBreak returns the notice of the loss that has broken a stream's connection; empty if there is none.
func explainBreak(ctx context.Context, c *core.Call) string {
	if !c.AwaitCause(ctx) {
		return ""
	}
	return c.Loss.Notice()
}

// streamEnd follows the messages of an answer, so that a last one can be added if the sandbox dies between two.
type streamEnd struct {
	kind   string // the answer's content type
	header []byte // of a Connect message, as far as it has come
	left   int64  // of a Connect message's content
	inLine bool   // of code

	// onMessage gets the beginning of each message, once that has ended. It may be nil.
	onMessage func(head []byte)
	head      []byte
}

// pass notes a part of a message's content.
func (s *streamEnd) pass(part []byte, last bool) {
	if s.onMessage == nil {
		return
	}
	s.head = append(s.head, part[:min(len(part), calllog.HeadBytes-len(s.head))]...)
	if last {
		s.onMessage(s.head)
		s.head = s.head[:0]
	}
}

func (s *streamEnd) follow(data []byte) {
	if s.kind == codeStream {
		for line := range bytes.Lines(data) {
			s.inLine = line[len(line)-1] != '\n'
			s.pass(line, !s.inLine)
		}
	}
	for s.kind == connectStream && len(data) > 0 {
		if s.left > 0 {
			n := min(s.left, int64(len(data)))
			s.left -= n
			s.pass(data[:n], s.left == 0)
			data = data[n:]
			continue
		}
		s.header = append(s.header, data[0])
		data = data[1:]
		if len(s.header) == frameHeader {
			s.left = int64(binary.BigEndian.Uint32(s.header[1:]))
			s.header = s.header[:0]
		}
	}
}

// isOpen reports whether another message can follow.
func (s *streamEnd) isOpen() bool {
	return s.kind == codeStream && !s.inLine || s.kind == connectStream && s.left == 0 && len(s.header) == 0
}

// failure returns the messages that end the stream with a notice.
func (s *streamEnd) failure(notice string) []byte {
	if s.kind == codeStream {
		died := map[string]any{"type": "error", "name": "ContextDied", "value": notice, "traceback": "ContextDied: " + notice}
		return slices.Concat(jsonLine(died), jsonLine(map[string]any{"type": "end_of_execution"}))
	}
	return errorFrame("not_found", notice)
}

func errorFrame(code, message string) []byte {
	return frame(endOfStream, jsonLine(map[string]any{"error": map[string]string{"code": code, "message": message}}))
}
