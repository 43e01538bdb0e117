package mcpapi

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"k8s.io/utils/clock"
)

// silenceCheck is how often a running call gets progress of the gateway's own, if the tool has sent none. Only progress, and no comment in
// the stream, keeps a client from giving up after a minute.
const silenceCheck = 10 * time.Second

// progress tells a caller first what its sandbox waits for, and then what the tool reports.
type progress struct {
	send func(*mcp.ProgressNotificationParams)

	mu     sync.Mutex
	own    float64 // how many notifications were the gateway's own. The tool's figures go on from there, because they must grow
	ofTool float64 // the tool's last figure
	heard  bool    // the tool has reported since the last check
}

// progressOf is nil if the caller gave no progress token. ctx must be the one that the SDK gave.
func progressOf(ctx context.Context, session *mcp.ServerSession, token any) *progress {
	if token == nil {
		return nil
	}
	return &progress{send: func(params *mcp.ProgressNotificationParams) {
		params.ProgressToken = token
		_ = session.NotifyProgress(ctx, params) // It fails only if the caller has gone, which cancels the call.
	}}
}

func (p *progress) waiting(message string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.send(&mcp.ProgressNotificationParams{Progress: p.own, Message: message})
	p.own++
}

func (p *progress) passOn(params json.RawMessage) {
	var told struct {
		Meta            sandboxMeta `json:"_meta"`
		Message         string
		Progress, Total float64
	}
	if json.Unmarshal(params, &told) != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if told.Total > 0 {
		told.Total += p.own
	}
	p.ofTool, p.heard = told.Progress, true
	p.send(&mcp.ProgressNotificationParams{Meta: mcp.Meta(told.Meta), Message: told.Message, Progress: p.own + told.Progress, Total: told.Total})
}

// every calls do at an interval. It is not called once stop has returned.
func every(clock clock.Clock, interval time.Duration, do func()) (stop func()) {
	timer, stopped := clock.NewTimer(interval), make(chan struct{})
	go func() {
		defer timer.Stop()
		for {
			select {
			case <-timer.C():
				timer.Reset(interval)
				do()
			case <-stopped:
				return
			}
		}
	}()
	return func() { stopped <- struct{}{} }
}

// breakSilence sends no message, because some callers take every message for output.
func (p *progress) breakSilence() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.heard {
		p.own++
		p.send(&mcp.ProgressNotificationParams{Progress: p.own + p.ofTool})
		p.own++ // the tool may begin at zero
	}
	p.heard = false
}
