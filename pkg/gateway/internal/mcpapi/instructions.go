package mcpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

// MCP has a server's instructions in the answer with which a client connects, when the gateway has no sandbox yet. So by default they come
// with the list of tools. A route with Instructions gets its sandbox at once, and has them in the usual place.

// MetaInstructions is the key in the _meta of a list of tools that has the instructions of the sandbox's server.
const MetaInstructions = ownMeta + "instructions"

// withInstructions adds the instructions to the gateway's own answer to initialize or server/discover, if the route asks for that.
func (c *call) withInstructions(ctx context.Context, result mcp.Result) (mcp.Result, error) {
	var instructions *string
	switch result := result.(type) {
	case *mcp.InitializeResult:
		instructions = &result.Instructions
	case *mcp.DiscoverResult:
		instructions = &result.Instructions
	}
	if instructions == nil || !c.Route.Instructions {
		return result, nil
	}
	answer, err := c.forward(ctx, upstream.Call{Method: "tools/list"})
	if err != nil {
		return nil, asError(err)
	}
	*instructions = answer.instructions
	return result, nil
}

// describeUse adds the instructions to the first page of tools. Models do not see _meta, so they also follow the first tool's description.
func (c *call) describeUse(list *toolList, answer *sandboxResult) {
	if answer.instructions == "" {
		return
	}
	list.Meta[MetaInstructions] = answer.instructions
	if !c.Route.Instructions && !answer.ofToolServer { // the descriptions of the tool server say the same already
		list.Tools = appendToFirstDescription(list.Tools, "\n\nInstructions for all tools of this server:\n"+answer.instructions)
	}
}

// appendToFirstDescription leaves all other tools encoded. It returns the list as it is if its first tool is malformed or large.
func appendToFirstDescription(tools json.RawMessage, text string) json.RawMessage {
	var first json.RawMessage
	var fields map[string]json.RawMessage
	items := json.NewDecoder(bytes.NewReader(tools))
	if _, err := items.Token(); err != nil || items.Decode(&first) != nil || len(first) > upstream.SmallMessage {
		return tools
	}
	if json.Unmarshal(first, &fields) != nil || fields == nil {
		return tools
	}
	var description string
	_ = json.Unmarshal(fields["description"], &description) // a tool need not have one
	fields["description"] = quoted(description + text)
	changed, _ := json.Marshal(fields) // all of it has just been decoded
	return slices.Concat([]byte("["), changed, tools[items.InputOffset():])
}
