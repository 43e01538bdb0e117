package upstream

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// Since revision 2026-07-28, a request repeats in headers its tool's name, and the arguments that the tool's schema marks with x-mcp-header.

// These bound what a session remembers of hostile schemas: the tools, and the marked arguments of each.
const rememberedTools, maxMarked, maxMarkedLength = 16, 16, 256

// marked is an argument that is also sent as a header.
type marked struct {
	path   []string
	header string
}

// headersFor returns the headers of a tool call. It lists the server's tools if it does not know this one.
func (s *Session) headersFor(ctx context.Context, tool string, call Call) http.Header {
	header := http.Header{"Mcp-Name": {tool}}
	arguments, _ := call.Params["arguments"].(json.RawMessage)
	if len(arguments) == 0 {
		return header
	}
	known, ok := s.marked.Get(tool)
	if !ok {
		found := s.Tool(ctx, call.Reserve, tool)
		if known = markedIn(found.InputSchema); found.Name != "" && len(tool) <= maxMarkedLength {
			s.marked.Add(tool, known)
		}
	}
	for _, argument := range known.([]marked) {
		if text, ok := primitiveAt(arguments, argument.path); ok {
			header.Set("Mcp-Param-"+argument.header, headerValue(text))
		}
	}
	return header
}

type property struct {
	Header     string              `json:"x-mcp-header"`
	Properties map[string]property `json:"properties"`
}

func markedIn(inputSchema json.RawMessage) []marked {
	if len(inputSchema) > SmallMessage {
		return nil
	}
	var root property
	_ = json.Unmarshal(inputSchema, &root) // what does not fit, such as the schema true, is left empty
	var found []marked
	var visit func(p property, path []string, length int)
	visit = func(p property, path []string, length int) {
		if length+len(p.Header) > maxMarkedLength || len(found) == maxMarked {
			return
		}
		if len(path) > 0 && httpguts.ValidHeaderFieldName(p.Header) {
			found = append(found, marked{slices.Clone(path), p.Header})
		}
		for name, inner := range p.Properties {
			visit(inner, append(path, name), length+len(name)+len("."))
		}
	}
	visit(root, nil, 0)
	return found
}

// primitiveAt returns a string, a boolean or an integer of the arguments as text.
func primitiveAt(value json.RawMessage, path []string) (string, bool) {
	for _, name := range path {
		value = member(value, name)
	}
	var decoded any
	if len(value) == 0 || value[0] == '{' || value[0] == '[' || json.Unmarshal(value, &decoded) != nil {
		return "", false
	}
	switch decoded := decoded.(type) {
	case string:
		return decoded, true
	case bool:
		return strconv.FormatBool(decoded), true
	case float64:
		return strconv.FormatFloat(decoded, 'f', 0, 64), decoded == math.Trunc(decoded) && math.Abs(decoded) < 1<<53
	}
	return "", false
}

// member returns a member of a JSON object, or nil. It builds no map, which could take many times the memory of large arguments.
func member(object json.RawMessage, name string) json.RawMessage {
	members := json.NewDecoder(bytes.NewReader(object))
	if open, err := members.Token(); err != nil || open != json.Delim('{') {
		return nil
	}
	for members.More() {
		var value json.RawMessage
		key, err := members.Token()
		if err != nil || members.Decode(&value) != nil {
			return nil
		}
		if key == name {
			return value
		}
	}
	return nil
}

// headerValue wraps a text in the revision's base64 form unless it is printable ASCII that a header keeps as it is.
func headerValue(text string) string {
	const prefix, suffix = "=?base64?", "?="
	printable := !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' })
	if printable && text != "" && text == strings.TrimSpace(text) && !strings.HasPrefix(text, prefix) {
		return text
	}
	return prefix + base64.StdEncoding.EncodeToString([]byte(text)) + suffix
}
