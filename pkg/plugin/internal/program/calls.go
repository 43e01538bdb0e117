package program

import (
	"context"
	"encoding/json"
	"net/http"

	"connectrpc.com/connect"
)

// tag identifies the program among the processes of its sandbox.
const tag = "kubectl-sandbox-work"

// maxMessage is far above what the tool server sends at once. A sandbox can replace that server.
const maxMessage = 4 << 20

// message is the body of a request to the tool server's process service, which pkg/toolserver/internal/front defines.
type message map[string]any

type response struct{ Event event }

type event struct {
	Start *struct{ Offset, Missed, Backlog int64 }
	Data  struct{ Stdout, Stderr, PTY []byte }
	End   *Exit
}

// Exit is how a program has ended.
type Exit struct {
	Code        int `json:"exitCode"`
	OutOfMemory bool
	// OutputMayBeMissing is true if a child of the program still had its output open.
	OutputMayBeMissing bool
	// Notice names the hosts that the sandbox was refused.
	Notice string
}

type events = connect.ServerStreamForClient[response]

func (p *Program) client(procedure string) *connect.Client[message, response] {
	return connect.NewClient[message, response](&http.Client{Transport: p.ToolServer},
		"http://sandbox/process.Process/"+procedure, connect.WithCodec(jsonCodec{}), connect.WithReadMaxBytes(maxMessage))
}

// call calls a unary procedure for the program.
func (p *Program) call(ctx context.Context, procedure string, request message) error {
	request["process"] = message{"tag": tag}
	_, err := p.client(procedure).CallUnary(ctx, connect.NewRequest(&request))
	return err
}

// open opens a stream, and receives its start event. The stream lasts until ctx ends.
func (p *Program) open(ctx context.Context, procedure string, request message) (*events, error) {
	stream, err := p.client(procedure).CallServerStream(ctx, connect.NewRequest(&request))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = stream.Close() })
	if !stream.Receive() || stream.Msg().Event.Start == nil {
		return nil, brokenOff(stream)
	}
	return stream, nil
}

func ptyOf(columns, rows int) message { return message{"size": message{"cols": columns, "rows": rows}} }

// jsonCodec takes the place of Connect's own, which needs protobuf messages.
type jsonCodec struct{}

func (jsonCodec) Name() string                          { return "json" }
func (jsonCodec) Marshal(from any) ([]byte, error)      { return json.Marshal(from) }
func (jsonCodec) Unmarshal(data []byte, into any) error { return json.Unmarshal(data, into) }
