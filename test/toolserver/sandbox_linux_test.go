package toolserver

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// object is a JSON object.
type object = map[string]any

// sandbox calls a tool server over both of its fronts.
type sandbox struct {
	t      *testing.T
	client *http.Client
}

func newSandbox(t *testing.T, dial func() (net.Conn, error)) *sandbox {
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return dial() }}
	t.Cleanup(transport.CloseIdleConnections)
	return &sandbox{t: t, client: &http.Client{Transport: transport, Timeout: waittest.Patience}}
}

func (s *sandbox) encode(message any) []byte {
	data, err := json.Marshal(message)
	require.NoError(s.t, err)
	return data
}

func (s *sandbox) send(path, contentType string, body []byte) ([]byte, error) {
	response, err := s.client.Post("http://sandbox"+path, contentType, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	return io.ReadAll(response.Body)
}

// post sends JSON to the front for programs.
func (s *sandbox) post(path string, message object) string {
	s.t.Helper()
	answer, err := s.send(path, "application/json", s.encode(message))
	require.NoError(s.t, err)
	return string(answer)
}

// stream calls a streaming procedure, and returns all its messages as one text.
func (s *sandbox) stream(procedure string, message object, input ...byte) string {
	s.t.Helper()
	data := s.encode(message)
	envelope := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data))), data...)
	answer, err := s.send(procedure, "application/connect+json", append(envelope, input...))
	require.NoError(s.t, err)
	return string(answer)
}

// result has the fields of all tools' results.
type result struct {
	PID         int    `json:"pid"`
	Running     bool   `json:"running"`
	ExitCode    int    `json:"exit_code"`
	Stdout      string `json:"stdout"`
	Output      string `json:"output"`
	Result      string `json:"result"`
	Error       string `json:"error"`
	TimedOut    bool   `json:"timed_out"`
	OutOfMemory bool   `json:"out_of_memory"`
	Notice      string `json:"sandbox_notice"`
}

// try calls a tool. Its error is the tool's, or that of the connection.
func (s *sandbox) try(tool string, arguments object) (result, error) {
	params := object{"name": tool, "arguments": arguments}
	body, err := s.send("/mcp", "application/json", s.encode(object{
		"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params,
	}))
	if err != nil {
		return result{}, err
	}
	var answer struct {
		Result struct {
			StructuredContent *result
			Content           []struct{ Text string }
		}
	}
	event := body[max(bytes.IndexByte(body, '{'), 0):]
	if err := json.Unmarshal(event, &answer); err != nil {
		return result{}, fmt.Errorf("%w: %s", err, body)
	}
	if answer.Result.StructuredContent == nil {
		return result{}, fmt.Errorf("%v", answer.Result.Content)
	}
	return *answer.Result.StructuredContent, nil
}

func (s *sandbox) call(tool string, arguments object) result {
	s.t.Helper()
	got, err := s.try(tool, arguments)
	require.NoError(s.t, err)
	return got
}

func (s *sandbox) run(command string) result {
	s.t.Helper()
	return s.call("run_command", object{"command": command, "timeout_seconds": waittest.Patience.Seconds() / 2})
}

// eventually runs a command until it succeeds.
func (s *sandbox) eventually(command string) {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		got, err := s.try("run_command", object{"command": command})
		return err == nil && got.ExitCode == 0
	}, waittest.Patience, tick, command)
}

func (s *sandbox) eventuallyTrue(condition func() bool) {
	s.t.Helper()
	require.Eventually(s.t, condition, waittest.Patience, tick)
}
