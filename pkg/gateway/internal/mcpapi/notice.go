package mcpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

const (
	// MetaNotice is the key in the _meta of a result whose text says which files or processes are gone.
	MetaNotice = ownMeta + "notice"
	// metaFilesID is the key of core.FilesHeader's value, in the _meta of a refusal with the reason Lost.
	metaFilesID = ownMeta + "filesID"
	// MetaDisruption is the key of the claim's lastDisruption, in the _meta of such a result and of every list of tools.
	MetaDisruption = ownMeta + "disruption"
)

// describeLoss adds the last disruption to a result's _meta.
func (c *call) describeLoss(meta mcp.Meta) mcp.Meta {
	if meta == nil {
		meta = mcp.Meta{}
	}
	if c.Loss.Disruption != nil {
		meta[MetaDisruption] = c.Loss.Disruption
	}
	return meta
}

// addNotice puts the notice into a result's text and _meta.
func (c *call) addNotice(result *toolResult) {
	notice := c.Loss.Notice()
	if notice == "" {
		return
	}
	result.Meta = c.describeLoss(result.Meta)
	result.Meta[MetaNotice] = notice
	if result.IsError && !c.Loss.Created { // our packages recognise an error by the end of its text
		result.prependText(notice)
	} else {
		result.addText(notice)
	}
}

// reportLoss puts the notice into the structured content of a tool's result, where that is allowed, and records
// that the agent has it.
func (c *call) reportLoss(ctx context.Context, session *upstream.Session, tool string, result *sandboxResult) {
	notice := c.Loss.Notice()
	if notice == "" {
		return
	}
	listing, cancel := context.WithTimeout(ctx, core.ReportTimeout)
	defer cancel()
	// All tools of the tool server take it, so a conversation's first call need not wait for their list.
	if len(result.StructuredContent) > 0 && (session.IsToolServer() || takesNotice(session.Tool(listing, c.reserve, tool).OutputSchema)) {
		result.StructuredContent = withNotice(result.StructuredContent, notice)
	}
	c.MarkReported(ctx)
}

// The keywords with which a string in the notice's field cannot make a valid result invalid: of the schema, and of that field.
var (
	harmlessInSchema = []string{"$schema", "$defs", "title", "description", "type", "properties", "required", "additionalProperties"}
	harmlessInField  = []string{"title", "description", "type", "default"}
)

// takesNotice reports whether an output schema declares the notice's field, and allows any text in it.
func takesNotice(outputSchema json.RawMessage) bool {
	var schema, properties, field map[string]json.RawMessage
	return len(outputSchema) <= upstream.SmallMessage &&
		json.Unmarshal(outputSchema, &schema) == nil && hasOnly(schema, harmlessInSchema) &&
		json.Unmarshal(schema["properties"], &properties) == nil &&
		json.Unmarshal(properties[mcpserver.NoticeField], &field) == nil && hasOnly(field, harmlessInField) &&
		string(field["type"]) == `"string"`
}

func hasOnly(schema map[string]json.RawMessage, keywords []string) bool {
	for keyword := range schema {
		if !slices.Contains(keywords, keyword) {
			return false
		}
	}
	return true
}

// withNotice sets the notice's field of an object, before any notice of the tool's own. It leaves the other fields encoded, and returns
// any other value as it is.
func withNotice(object json.RawMessage, notice string) json.RawMessage {
	fields := json.NewDecoder(bytes.NewReader(object))
	if open, err := fields.Token(); err != nil || open != json.Delim('{') {
		return object
	}
	separator := ""
	for ; fields.More(); separator = "," {
		var value json.RawMessage
		name, err := fields.Token()
		if err != nil || fields.Decode(&value) != nil {
			return object
		}
		if name == mcpserver.NoticeField {
			var own string
			_ = json.Unmarshal(value, &own) // anything but a string is replaced
			end := int(fields.InputOffset())
			return slices.Concat(object[:end-len(value)], quoted(strings.TrimSpace(notice+" "+own)), object[end:])
		}
	}
	end := bytes.LastIndexByte(object, '}')
	return slices.Concat(object[:end], []byte(separator), quoted(mcpserver.NoticeField), []byte(":"), quoted(notice), object[end:])
}

func quoted(text string) []byte {
	data, _ := json.Marshal(text) // Any text can be encoded.
	return data
}
