package gateway

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/toolschema"
)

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
		json.Unmarshal(properties[toolschema.NoticeField], &field) == nil && hasOnly(field, harmlessInField) &&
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
		if name == toolschema.NoticeField {
			var own string
			_ = json.Unmarshal(value, &own) // anything but a string is replaced
			end := int(fields.InputOffset())
			return slices.Concat(object[:end-len(value)], quoted(strings.TrimSpace(notice+" "+own)), object[end:])
		}
	}
	end := bytes.LastIndexByte(object, '}')
	return slices.Concat(object[:end], []byte(separator), quoted(toolschema.NoticeField), []byte(":"), quoted(notice), object[end:])
}

func quoted(text string) []byte {
	data, _ := json.Marshal(text) // Any text can be encoded.
	return data
}
