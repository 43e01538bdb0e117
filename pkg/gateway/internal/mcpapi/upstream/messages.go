package upstream

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
)

const (
	// MaxMessage is how large one message of a sandbox may be.
	MaxMessage = 16 << 20
	// SmallMessage is how large a message may be without asking for Room.
	SmallMessage = 64 << 10
)

// ErrTooLarge says that a message is longer than MaxMessage.
var ErrTooLarge = errors.New("the sandbox sent a message of more than 16 MiB: ask for less at once")

// Reserve is called with the size of a message as it grows, and may refuse it.
type Reserve func(size int) error

// message is a JSON-RPC message. What a sandbox may make large stays encoded.
type message struct {
	Version string          `json:"jsonrpc"`
	ID      json.RawMessage `json:"id,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  json.RawMessage `json:"params,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *jsonrpc.Error  `json:"error,omitempty"`

	header http.Header // further headers of the request that sends it
}

// encode does not escape HTML, which could make a request six times as long as its caller sent it.
func encode(value any) ([]byte, error) {
	var data bytes.Buffer
	encoder := json.NewEncoder(&data)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return data.Bytes(), err
}

func decode(data []byte) (*message, error) {
	m := &message{}
	if err := json.Unmarshal(data, m); err != nil {
		return nil, fmt.Errorf("the sandbox sent %.100q, which is not an MCP message", data)
	}
	return m, nil
}

// metered counts what is read for one message.
type metered struct {
	from    io.Reader
	reserve Reserve
	size    int
}

func (m *metered) Read(p []byte) (int, error) {
	if m.size > MaxMessage {
		return 0, ErrTooLarge
	}
	if m.size > SmallMessage {
		if err := m.reserve(m.size); err != nil {
			return 0, err
		}
	}
	n, err := m.from.Read(p[:min(len(p), SmallMessage)])
	m.size += n
	return n, err
}

// events reads server-sent events.
type events struct {
	meter *metered
	lines *bufio.Reader
	// lastID is the ID of the last whole event that had one, and retry the pause that the server wants before a new connection.
	lastID string
	retry  time.Duration
}

func newEvents(from io.Reader, reserve Reserve) *events {
	meter := &metered{from: from, reserve: reserve}
	return &events{meter: meter, lines: bufio.NewReader(meter)}
}

// continueWith reads on from another connection.
func (e *events) continueWith(from io.Reader) {
	e.meter.from, e.meter.size = from, 0
	e.lines.Reset(e.meter)
}

// next returns the data of the next event of this name.
func (e *events) next(wanted string) ([]byte, error) {
	name, data, id := "message", []byte(nil), e.lastID
	for {
		line, err := e.lines.ReadBytes('\n')
		if err != nil {
			return nil, err
		}
		line = bytes.TrimRight(line, "\r\n")
		switch field, value, _ := bytes.Cut(line, []byte(":")); {
		case string(field) == "event":
			name = string(bytes.TrimSpace(value))
		case string(field) == "id" && len(value) <= maxName:
			id = string(bytes.TrimPrefix(value, []byte(" ")))
		case string(field) == "retry":
			if milliseconds, err := strconv.ParseUint(string(bytes.TrimSpace(value)), 10, 32); err == nil {
				e.retry = time.Duration(milliseconds) * time.Millisecond
			}
		case string(field) == "data" && data == nil:
			data = value
		case string(field) == "data":
			data = append(append(data, '\n'), value...)
		case len(line) == 0:
			e.meter.size, e.lastID = 0, id
			if data = bytes.TrimSpace(data); name == wanted && len(data) > 0 {
				return data, nil
			}
			name, data = "message", nil
		}
	}
}

func (e *events) message() (*message, error) {
	data, err := e.next("message")
	if err != nil {
		return nil, err
	}
	return decode(data)
}

func isEventStream(answer *http.Response) bool {
	return strings.HasPrefix(answer.Header.Get("Content-Type"), "text/event-stream")
}

// onlyMessage reads an answer that is not an event stream.
func onlyMessage(answer *http.Response, reserve Reserve) (*message, error) {
	data, err := io.ReadAll(&metered{from: answer.Body, reserve: reserve})
	if err != nil {
		return nil, err
	}
	m, err := decode(data)
	if answer.StatusCode != http.StatusOK && (err != nil || m.Error == nil) {
		return nil, notMCP(answer, data)
	}
	return m, err
}

func notMCP(answer *http.Response, body []byte) error {
	if to := answer.Header.Get("Location"); to != "" {
		return fmt.Errorf("it redirects to %.200q", to)
	}
	return fmt.Errorf("the answer was %d %s: %.500q", answer.StatusCode, http.StatusText(answer.StatusCode), bytes.TrimSpace(body))
}

func statusOf(answer *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // The code says enough.
	return notMCP(answer, body)
}
