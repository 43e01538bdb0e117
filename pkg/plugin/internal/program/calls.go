package program

import (
	"context"
	"net/http"

	"connectrpc.com/connect"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
)

// tag identifies the program among the processes of its sandbox.
const tag = "kubectl-sandbox-work"

// maxMessage is far above what the tool server sends at once. A sandbox can replace that server.
const maxMessage = 4 << 20

type events = connect.ServerStreamForClient[processapi.Response]

func (p *Program) client(procedure string) *connect.Client[any, processapi.Response] {
	return connect.NewClient[any, processapi.Response](&http.Client{Transport: p.ToolServer},
		"http://sandbox/process.Process/"+procedure, connect.WithCodec(processapi.Codec{}), connect.WithReadMaxBytes(maxMessage))
}

// call calls a unary procedure for the program.
func (p *Program) call(ctx context.Context, procedure string, request processapi.Request) error {
	request.Process.Tag = tag
	_, err := p.client(procedure).CallUnary(ctx, connect.NewRequest(new(any(request))))
	return err
}

// open opens a stream, and receives its start event. The stream lasts until ctx ends.
func (p *Program) open(ctx context.Context, procedure string, request any) (*events, error) {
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

func ptyOf(columns, rows int) *processapi.Terminal {
	return &processapi.Terminal{Size: processapi.Size{Cols: uint16(columns), Rows: uint16(rows)}}
}
