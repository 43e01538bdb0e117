package upstream

import (
	"bytes"
	"context"
	"encoding/json"
)

// maxToolPages is how many pages of a sandbox's tools are searched for one.
const maxToolPages = 10

// Tool is the part of a tool's description that the gateway reads.
type Tool struct {
	Name                      string
	InputSchema, OutputSchema json.RawMessage
}

// Tool asks the server for a tool, and returns the zero value if that fails. It decodes one tool at a time, since the list is hostile.
func (s *Session) Tool(ctx context.Context, reserve Reserve, name string) Tool {
	params := map[string]any{}
	for range maxToolPages {
		var page struct {
			Tools      json.RawMessage
			NextCursor string
		}
		data, err := s.call(ctx, Call{Method: "tools/list", Params: params, Reserve: reserve}, nil)
		if err != nil || json.Unmarshal(data, &page) != nil {
			break
		}
		tools := json.NewDecoder(bytes.NewReader(page.Tools))
		for _, err = tools.Token(); err == nil && tools.More(); {
			var tool Tool
			if err = tools.Decode(&tool); err == nil && tool.Name == name {
				return tool
			}
		}
		if page.NextCursor == "" || s.pace.wait(ctx) != nil {
			break
		}
		params["cursor"] = page.NextCursor
	}
	return Tool{}
}
