package doubles

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/gorilla/websocket"
)

// ModelHost is the name at which egress proxies find a CodingModel.
const ModelHost = "llm.example.com"

// CodingModel stands in for a language model behind the streaming forms of Anthropic's Messages API and OpenAI's
// Responses API. It has an agent run one command with its shell tool, and then answers "Finished".
type CodingModel struct {
	Key, Command string

	mu    sync.Mutex
	calls []ModelCall
}

// ModelCall is a request that a CodingModel has got.
type ModelCall struct {
	Path, Body string
	// Key is the credential that the request had.
	Key string
}

// Calls returns the requests so far.
func (m *CodingModel) Calls() []ModelCall {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.calls)
}

type object = map[string]any

func (m *CodingModel) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // an incomplete one offers no tool
	call := ModelCall{Path: r.URL.Path, Body: string(body), Key: strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")}
	stream := streamResponse
	if strings.HasSuffix(call.Path, "/messages") {
		call.Key = r.Header.Get("X-Api-Key")
		stream = streamMessage
	}
	m.record(call)
	switch {
	case call.Key != m.Key:
		http.Error(w, "who are you?", http.StatusUnauthorized)
	case websocket.IsWebSocketUpgrade(r):
		m.serveSocket(w, r, call)
	default:
		w.Header().Set("Content-Type", "text/event-stream")
		stream(func(kind string, event object) {
			event["type"] = kind
			fmt.Fprintf(w, "event: %s\ndata: %s\n\n", kind, asJSON(event))
		}, m.nextTool(call.Body))
	}
}

func (m *CodingModel) record(call ModelCall) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls = append(m.calls, call)
}

// serveSocket serves the Responses API on a WebSocket, where each request only adds to the earlier ones.
func (m *CodingModel) serveSocket(w http.ResponseWriter, r *http.Request, call ModelCall) {
	socket, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = socket.Close() }()
	send := func(kind string, event object) {
		event["type"] = kind
		_ = socket.WriteJSON(event) // the next read fails too
	}
	for {
		_, request, err := socket.ReadMessage()
		if err != nil {
			return
		}
		call.Body += string(request)
		m.record(call)
		if bytes.Contains(request, []byte(`"generate":false`)) {
			send("response.completed", object{"response": object{"id": "resp_" + rand.Text()}})
		} else {
			streamResponse(send, m.nextTool(call.Body))
		}
	}
}

// toolCall is empty if the model answers with text.
type toolCall struct{ name, input string }

// scriptTool is Codex's tool, which takes JavaScript instead of JSON.
const scriptTool = "exec"

var toolResult = regexp.MustCompile(`"type":"(tool_result|\w+_call_output)"`)

func (m *CodingModel) nextTool(conversation string) toolCall {
	for name, input := range map[string]string{
		"Bash":     asJSON(object{"command": m.Command}),
		"bash":     asJSON(object{"command": m.Command, "description": "Fix the test"}),
		scriptTool: fmt.Sprintf("text(await tools.exec_command(%s))", asJSON(object{"cmd": m.Command})),
	} {
		if strings.Contains(conversation, `"name":"`+name+`"`) && !toolResult.MatchString(conversation) {
			return toolCall{name, input}
		}
	}
	return toolCall{}
}

func asJSON(value object) string {
	encoded, _ := json.Marshal(value) // strings and numbers always encode
	return string(encoded)
}

const finished = "Finished"

func streamMessage(send func(string, object), tool toolCall) {
	block, delta := object{"type": "text", "text": ""}, object{"type": "text_delta", "text": finished}
	stop := "end_turn"
	if tool.name != "" {
		block = object{"type": "tool_use", "id": "toolu_" + rand.Text(), "name": tool.name, "input": object{}}
		delta = object{"type": "input_json_delta", "partial_json": tool.input}
		stop = "tool_use"
	}
	usage := object{"input_tokens": 1, "output_tokens": 1}
	send("message_start", object{"message": object{
		"id": "msg_" + rand.Text(), "type": "message", "role": "assistant", "model": "mock", "content": []any{}, "usage": usage,
	}})
	send("content_block_start", object{"index": 0, "content_block": block})
	send("content_block_delta", object{"index": 0, "delta": delta})
	send("content_block_stop", object{"index": 0})
	send("message_delta", object{"delta": object{"stop_reason": stop}, "usage": usage})
	send("message_stop", object{})
}

func streamResponse(send func(string, object), tool toolCall) {
	id := rand.Text()
	text := object{"type": "output_text", "text": finished, "annotations": []any{}}
	item := object{"type": "message", "id": id, "role": "assistant", "content": []any{text}}
	if tool.name == scriptTool {
		item = object{"type": "custom_tool_call", "id": id, "call_id": id, "name": tool.name, "input": tool.input}
	} else if tool.name != "" {
		item = object{"type": "function_call", "id": id, "call_id": id, "name": tool.name, "arguments": tool.input}
	}
	item["status"] = "completed"
	usage := object{"input_tokens": 1, "output_tokens": 1, "total_tokens": 2}
	response := object{"id": "resp_" + id, "created_at": 1, "model": "mock", "usage": usage}
	send("response.created", object{"response": response})
	send("response.output_item.added", object{"output_index": 0, "item": item})
	if tool.name == "" {
		send("response.output_text.delta", object{"item_id": id, "output_index": 0, "content_index": 0, "delta": finished})
	}
	send("response.output_item.done", object{"output_index": 0, "item": item})
	send("response.completed", object{"response": response})
}
