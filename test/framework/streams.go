package framework

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// API calls the gateway's API for a sandbox, given its URL for MCP, and decodes the answer.
func (c ToolCaller) API(ctx context.Context, url, action, body string, into any) error {
	said := c.Send(ctx, http.MethodPost, strings.Replace(url, "/mcp/", "/api/"+action+"/", 1), body)
	answer, ok := strings.CutPrefix(said, "200 ")
	if !ok {
		return errors.New(said)
	}
	return json.Unmarshal([]byte(answer), into)
}

// Streams acquires a sandbox, given its URL for MCP, and returns what calls it with its own token.
func (c ToolCaller) Streams(ctx context.Context, url string) (Streams, error) {
	return c.StreamsIn(ctx, url, "")
}

// StreamsIn is Streams for a sandbox with this image. An empty one means the class's own.
func (c ToolCaller) StreamsIn(ctx context.Context, url, image string) (Streams, error) {
	body := `{"issueToken": true}`
	if image != "" {
		body = fmt.Sprintf(`{"issueToken": true, "settings": {"image": %q}}`, image)
	}
	var answer struct {
		Token    string
		Settings struct{ Image string }
	}
	err := c.API(ctx, url, "acquire", body, &answer)
	if err == nil && image != "" && answer.Settings.Image != image {
		err = fmt.Errorf("the sandbox has the image %q and not %q", answer.Settings.Image, image)
	}
	base, _, _ := strings.Cut(url, "/mcp/")
	return Streams{Client: c.Client, Base: base, Token: answer.Token}, err
}

// Streams calls the processes and files of one sandbox, at the gateway or at its pod.
type Streams struct {
	Client      *http.Client
	Base, Token string
}

// Open sends a request. headers are names and values, and may have Host.
func (s Streams) Open(ctx context.Context, method, path, body string, headers ...string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, s.Base+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("X-Access-Token", s.Token)
	request.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	request.Host = request.Header.Get("Host")
	return s.Client.Do(request)
}

// Send returns an answer as Said does.
func (s Streams) Send(ctx context.Context, method, path, body string, headers ...string) string {
	return Said(s.Open(ctx, method, path, body, headers...)) //nolint:bodyclose // Said closes it
}

// Follow calls Start or Connect of a sandbox's processes, and returns the stream of events.
func (s Streams) Follow(ctx context.Context, method, message string) (io.ReadCloser, error) {
	envelope := string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))) + message
	answer, err := s.Open(ctx, http.MethodPost, "/process.Process/"+method, envelope, "Content-Type", "application/connect+json")
	if err == nil && answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}
	return nil, errors.New(Said(answer, err))
}

// NextEvent reads one message of a stream of Follow.
func NextEvent(stream io.Reader) (string, error) {
	var header [5]byte
	if _, err := io.ReadFull(stream, header[:]); err != nil {
		return "", err
	}
	message := make([]byte, binary.BigEndian.Uint32(header[1:]))
	_, err := io.ReadFull(stream, message)
	return string(message), err
}
