package doubles

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
)

// Model stands in for a language model behind OpenAI's Responses API. It calls the tool run_command with this command, and then answers with the
// tool's result.
type Model struct{ Command string }

func (m Model) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	type tool struct{ Name string }
	var request struct {
		Tools []tool
		Input []struct{ Output json.RawMessage }
	}
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil || !slices.Contains(request.Tools, tool{"run_command"}) {
		http.Error(w, fmt.Sprint("send JSON that offers the tool run_command: ", err), http.StatusBadRequest)
		return
	}
	arguments, _ := json.Marshal(map[string]string{"command": m.Command}) // Strings always encode.
	item := map[string]any{"type": "function_call", "id": "call", "call_id": "call", "name": "run_command", "arguments": string(arguments)}
	for _, input := range request.Input {
		if input.Output != nil {
			text := map[string]any{"type": "output_text", "text": "The tool says: " + string(input.Output), "annotations": []any{}}
			item = map[string]any{"type": "message", "id": "answer", "role": "assistant", "content": []any{text}}
		}
	}
	item["status"] = "completed"
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"id": "response", "object": "response", "status": "completed", "output": []any{item}})
}
