package mcptools

import (
	"context"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// HeartbeatInterval is how often a running command reports progress without output. Clients give up on a call that is silent for a minute.
const HeartbeatInterval = 10 * time.Second

// startProgress returns the function that sends output to a caller who gave a progress token. The progress is the bytes sent so far, plus
// one for each heartbeat. Nothing is sent once stop has returned.
func startProgress(ctx context.Context, req *mcp.CallToolRequest, heartbeat time.Duration) (send func(stream, text string), stop func()) {
	token := req.Params.GetProgressToken()
	if token == nil {
		return func(string, string) {}, func() {}
	}
	var inOrder sync.Mutex
	var sent float64
	notify := func(step int, params *mcp.ProgressNotificationParams) {
		inOrder.Lock()
		defer inOrder.Unlock()
		sent += float64(step)
		params.ProgressToken, params.Progress = token, sent
		_ = req.Session.NotifyProgress(ctx, params) // It fails only if the caller has gone, which cancels the call.
	}
	send = func(stream, text string) {
		notify(len(text), &mcp.ProgressNotificationParams{Message: text, Meta: mcp.Meta{"stream": stream}})
	}
	stopped := make(chan struct{})
	go func() {
		for beats := time.Tick(heartbeat); ; {
			select {
			case <-beats:
				notify(1, &mcp.ProgressNotificationParams{})
			case <-stopped:
				return
			}
		}
	}()
	return send, func() { stopped <- struct{}{} }
}
