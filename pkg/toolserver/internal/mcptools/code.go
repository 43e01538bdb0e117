package mcptools

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/clip"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/interpreter"
)

const (
	// A result has at most this many images, with this many bytes in all. Model APIs refuse much more.
	maxImages, maxImageBytes = 8, 4 << 20
)

func describeRunCode(languages []string) string {
	text := "Run code, as in a notebook. Variables and imports stay from one call to the next. You get its output, " +
		"and the value of its last expression. The languages are: " + strings.Join(languages, ", ") + "."
	if slices.Contains(languages, interpreter.Language) {
		return text + " In Python, !command and %pip install work, and you get matplotlib figures as images."
	}
	return text + " There is no Python, so always give language."
}

type CodeInput struct {
	Code           string  `json:"code" jsonschema:"the code"`
	Language       string  `json:"language,omitempty" jsonschema:"by default python"`
	TimeoutSeconds float64 `json:"timeout_seconds,omitempty" jsonschema:"seconds until the code is interrupted, which keeps its variables; at most 3600"`
	Restart        bool    `json:"restart,omitempty" jsonschema:"first restart the interpreter, which drops its variables and ends its processes"`
}

// Rewrite lets a call that only restarts leave the code out.
func (*CodeInput) Rewrite(arguments mcpserver.Arguments) error {
	if arguments["restart"] != nil && arguments["code"] == nil {
		arguments["code"] = ""
	}
	return nil
}

type CodeResult struct {
	Stdout    string `json:"stdout"`
	Stderr    string `json:"stderr"`
	Result    string `json:"result,omitempty" jsonschema:"what the code displayed, and the value of its last expression"`
	Error     string `json:"error,omitempty" jsonschema:"the traceback, if the code raised an exception"`
	Images    int    `json:"images,omitempty" jsonschema:"how many images follow this result"`
	Truncated bool   `json:"truncated" jsonschema:"a part of the output or an image is missing"`
	TimedOut  bool   `json:"timed_out"`

	OutOfMemory bool   `json:"out_of_memory,omitempty" jsonschema:"the interpreter was killed at the memory limit"`
	Notice      string `json:"sandbox_notice,omitempty"`

	images     []mcp.Content
	imageBytes int
}

// attachments makes a codeResult an attacher.
func (r *CodeResult) attachments() []mcp.Content { return r.images }

func (s *Server) runCode(ctx context.Context, c call, in CodeInput) (*CodeResult, error) {
	if in.TimeoutSeconds < 0 || in.TimeoutSeconds > maxTimeoutSeconds {
		return nil, fmt.Errorf("timeout_seconds must be between 0 and %d: use start_process for longer work", maxTimeoutSeconds)
	}
	limit, err := s.outputLimit(c, 0)
	if err != nil {
		return nil, err
	}
	limit = cmp.Or(limit, MaxContent)
	send, stopProgress := startProgress(ctx, c.CallToolRequest, s.Heartbeat)
	defer stopProgress()
	silent := func(string, string) {}
	stdout, stderr := &output{stream: "stdout", send: send, limit: limit}, &output{stream: "stderr", send: send, limit: limit}
	shown, failure := &output{send: silent, limit: limit}, &output{send: silent, limit: limit}
	result := &CodeResult{}
	timeout := cmp.Or(time.Duration(in.TimeoutSeconds*float64(time.Second)), s.DefaultTimeout)
	request := interpreter.Request{Code: in.Code, Language: in.Language, Timeout: timeout, Restart: in.Restart}
	err = s.Interpreter.Run(ctx, request, func(event interpreter.Event) {
		switch event.Type {
		case interpreter.EventStdout:
			stdout.add(event.Text)
		case interpreter.EventStderr:
			stderr.add(event.Text)
		case interpreter.EventResult:
			shown.add(event.Text + "\n")
			result.addImage("image/png", event.PNG)
			result.addImage("image/jpeg", event.JPEG)
		case interpreter.EventError:
			failure.add(cmp.Or(event.Traceback, event.Name+": "+event.Value))
			result.TimedOut = event.TimedOut
			result.OutOfMemory = event.OutOfMemory
		}
	})
	if errors.Is(err, context.Canceled) {
		return nil, fmt.Errorf("the code was interrupted and may have run in part: %w", context.Cause(ctx))
	} else if err != nil {
		return nil, err
	}
	// The error comes first, and each later part gets what the earlier ones have left of the limit.
	parts := []*string{&result.Error, &result.Result, &result.Stderr, &result.Stdout}
	for i, out := range []*output{failure, shown, stderr, stdout} {
		share := limit / 2
		if out == stdout {
			share = limit
		}
		*parts[i] = out.end(share)
		limit -= clip.EncodedSize(*parts[i])
		result.Truncated = result.Truncated || len(*parts[i]) < out.written
	}
	result.Notice = s.Notices(s.Template.AddFailure(""))
	c.awaitTurn(stdout.written + result.imageBytes)
	return result, nil
}

func (r *CodeResult) addImage(mimeType, encoded string) {
	data, err := base64.StdEncoding.DecodeString(encoded)
	switch {
	case encoded == "":
	case err != nil || r.Images == maxImages || r.imageBytes+len(data) > maxImageBytes:
		r.Truncated = true
	default:
		r.images = append(r.images, &mcp.ImageContent{MIMEType: mimeType, Data: data})
		r.Images++
		r.imageBytes += len(data)
	}
}
