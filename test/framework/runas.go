package framework

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
)

// RunAs runs a program as a user, or as the class's if that is empty, and returns both streams of its output. It
// returns an error unless the exit code is 0.
func (s Streams) RunAs(ctx context.Context, user, program string, args ...string) (string, error) {
	request, err := json.Marshal(map[string]any{"process": map[string]any{"cmd": program, "args": args}})
	if err != nil {
		return "", err
	}
	events, err := s.Follow(ctx, "Run?username="+url.QueryEscape(user), string(request))
	if err != nil {
		return "", err
	}
	defer func() { _ = events.Close() }()
	var output strings.Builder
	for {
		text, err := NextEvent(events)
		if err != nil {
			return output.String(), fmt.Errorf("reading the events of %s: %w", program, err)
		}
		var message struct {
			Event struct {
				Data map[string][]byte
				End  *struct{ ExitCode int }
			}
			Error any
		}
		if err := json.Unmarshal([]byte(text), &message); err != nil || message.Error != nil {
			return output.String(), fmt.Errorf("running %s: %s", program, text)
		}
		for _, data := range message.Event.Data {
			output.Write(data)
		}
		switch end := message.Event.End; {
		case end == nil:
		case end.ExitCode != 0:
			return output.String(), fmt.Errorf("%s: exit code %d: %s", program, end.ExitCode, output.String())
		default:
			_, err := io.Copy(io.Discard, events) // so that the connection is used again
			return output.String(), err
		}
	}
}
