// Package processapi has the messages of the tool server's process service. They are E2B's, in Connect's JSON encoding, with
// some fields of our own.
package processapi

import "encoding/json"

// Config is what a process runs.
type Config struct {
	Cmd  string            `json:"cmd"`
	Args []string          `json:"args,omitempty"`
	Envs map[string]string `json:"envs,omitempty"`
	Cwd  string            `json:"cwd,omitempty"`
}

// Terminal describes a pseudo-terminal.
type Terminal struct {
	Size Size `json:"size"`
}

// Size is in characters. Zero stands for the default.
type Size struct {
	Cols uint16 `json:"cols"`
	Rows uint16 `json:"rows"`
}

// StartRequest is the request of Start.
type StartRequest struct {
	Process Config    `json:"process"`
	PTY     *Terminal `json:"pty,omitempty"`
	Tag     string    `json:"tag,omitempty"`
	// Stdin is true if it is left out, as for E2B's older SDKs.
	Stdin *bool `json:"stdin,omitempty"`
	// TimeoutMs is ours. Unlike Connect-Timeout-Ms it also kills the descendants, and does not end the stream, so the
	// caller gets the last output and the end event.
	TimeoutMs int64 `json:"timeoutMs,omitempty"`
	// LargeBuffer is ours: more of the output is kept.
	LargeBuffer bool `json:"largeBuffer,omitempty"`
}

// Selector names a process by its ID or by its tag.
type Selector struct {
	PID int    `json:"pid,omitempty"`
	Tag string `json:"tag,omitempty"`
}

// Input is written to a process's standard input or to its terminal.
type Input struct {
	Stdin []byte `json:"stdin,omitempty"`
	PTY   []byte `json:"pty,omitempty"`
}

// Request is the request of each procedure for a process that has been started.
type Request struct {
	Process Selector `json:"process"`
	// Offset is ours: where in the output to begin. Without it, the stream begins with what no reader has got yet.
	Offset *int64    `json:"offset,omitempty"`
	Input  Input     `json:"input,omitzero"`
	PTY    *Terminal `json:"pty,omitempty"`
	Signal any       `json:"signal,omitempty"` // a name such as SIGNAL_SIGTERM, or a number
	// Descendants is ours: if the process has ended, the signal goes to what it has left running. Without it, a caller
	// of E2B's SDKs may kill a finished command to clean up, and expect the server that it started to stay.
	Descendants bool `json:"descendants,omitempty"`
}

// The keys of an event's Data.
const (
	Stdout = "stdout"
	Stderr = "stderr"
	PTY    = "pty"
)

// Response is one message of a process's stream.
type Response struct {
	Event Event `json:"event"`
}

// Event has exactly one of its fields.
type Event struct {
	Start     *StartEvent       `json:"start,omitempty"`
	Data      map[string][]byte `json:"data,omitempty"`
	End       *EndEvent         `json:"end,omitempty"`
	KeepAlive *struct{}         `json:"keepalive,omitempty"`
}

// StartEvent begins a stream.
type StartEvent struct {
	PID int `json:"pid"`
	// The other fields are ours, and only sent to a caller who gave an offset.
	Offset  int64 `json:"offset,omitempty"`
	Missed  int64 `json:"missed,omitempty"`
	Backlog int64 `json:"backlog,omitempty"`
}

// EndEvent reports how a process has ended.
type EndEvent struct {
	ExitCode int    `json:"exitCode"`
	Exited   bool   `json:"exited"`
	Status   string `json:"status"`
	Error    string `json:"error,omitempty"`
	// The other fields are ours. Only Run sets Truncated.
	TimedOut    bool   `json:"timedOut,omitempty"`
	OutOfMemory bool   `json:"outOfMemory,omitempty"`
	Truncated   bool   `json:"truncated,omitempty"`
	Notice      string `json:"notice,omitempty"`
	// OutputMayBeMissing is true if a child of the process still had its output open.
	OutputMayBeMissing bool `json:"outputMayBeMissing,omitempty"`
}

// Codec takes the place of Connect's own codec for JSON, which needs protobuf messages.
type Codec struct{}

func (Codec) Name() string                          { return "json" }
func (Codec) Marshal(from any) ([]byte, error)      { return json.Marshal(from) }
func (Codec) Unmarshal(data []byte, into any) error { return json.Unmarshal(data, into) }
