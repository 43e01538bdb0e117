package httpx

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
)

// Calls to an operator's service follow no redirect. Their errors are shown to tenants in conditions, so they hold no
// token, no URL, and nothing of their own that changes from call to call.

const (
	timeout        = 5 * time.Second
	maxAnswerBytes = 64 << 10
	maxQuoteRunes  = 200
)

var (
	client = &http.Client{
		Timeout:       timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		// The default transport would use the environment's proxy, which knows no Service.
		Transport: headerlimit.NewTransport(&http.Transport{
			IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: 16, MaxResponseHeaderBytes: maxAnswerBytes,
		}),
	}
	localAddress = regexp.MustCompile(`\S+:\d+->`)
	webToken     = regexp.MustCompile(`eyJ[\w-]+\.[\w.-]+`)
)

// JSONService is the other side.
type JSONService struct {
	// Name is what errors call it, such as "the broker".
	Name, URL string
	// TokenFile is read for each call, because the kubelet renews it. If it is empty, no bearer is sent.
	TokenFile string
	Header    http.Header
}

// StatusError is an answer other than 2xx.
type StatusError struct {
	Service string
	Code    int
	// Message is the answer's field message, or else the beginning of its text.
	Message string
}

func (e *StatusError) Error() string {
	return fmt.Sprintf("%s answered %d (%s): check its log", e.Service, e.Code, e.Message)
}

// Call sends body and decodes into answer. Either may be nil.
func (s JSONService) Call(ctx context.Context, method, path string, body, answer any) error {
	request, err := s.request(ctx, method, path, body)
	if err != nil {
		return fmt.Errorf("preparing a call to %s: %s: check its URL and token file in the server's flags", s.Name, cause(err))
	}
	var text []byte
	response, err := client.Do(request)
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes))
		_ = response.Body.Close()
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s does not answer (%s): check that it runs and can be reached", s.Name, cause(err))
	case response.StatusCode/100 != 2:
		said := struct{ Message string }{string(text)}
		_ = json.Unmarshal(text, &said) // any other text is quoted as it is
		if _, bearer, _ := strings.Cut(request.Header.Get("Authorization"), " "); bearer != "" {
			said.Message = strings.ReplaceAll(said.Message, bearer, "[token]")
		}
		return &StatusError{Service: s.Name, Code: response.StatusCode, Message: cmp.Or(Quote(said.Message), http.StatusText(response.StatusCode))}
	case answer != nil && json.Unmarshal(text, answer) != nil: // the decoder's error could quote a token
		return s.Lacks("valid JSON of at most 64 KiB")
	}
	return nil
}

// Lacks is the error for an answer that breaks the protocol.
func (s JSONService) Lacks(what string) error {
	return fmt.Errorf("%s answered without %s: check its URL, and that it follows docs/reference/protocols.md", s.Name, what)
}

func (s JSONService) request(ctx context.Context, method, path string, body any) (*http.Request, error) {
	var text bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			return nil, err
		}
	}
	if path != "" {
		s.URL = strings.TrimRight(s.URL, "/") + path
	}
	request, err := http.NewRequestWithContext(ctx, method, s.URL, &text)
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, s.Header)
	request.Header.Set("Content-Type", "application/json")
	if s.TokenFile != "" {
		bearer, err := os.ReadFile(s.TokenFile)
		if err != nil {
			return nil, err
		}
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(bearer)))
	}
	return request, nil
}

func cause(err error) string {
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return Quote(localAddress.ReplaceAllString(err.Error(), ""))
}

// Quote makes one short, printable line of what the other side said, without any JWT.
func Quote(text string) string {
	words := strings.FieldsFunc(webToken.ReplaceAllString(text, "[token]"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	line := []rune(strings.Join(words, " "))
	return string(line[:min(len(line), maxQuoteRunes)])
}
