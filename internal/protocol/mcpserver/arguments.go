package mcpserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"
)

// Arguments are the arguments of a call, by their names. Numbers are json.Numbers.
type Arguments map[string]any

// Rewriter is the input type of a tool that has further forms of its own arguments.
type Rewriter interface {
	// Rewrite changes these forms to the schema's. It gets no null values, and names are spelled as in the schema.
	Rewrite(Arguments) error
}

// synonyms are the names that the tools of widely used agents have for the same arguments, folded.
var synonyms = map[string]string{
	"cmd": "command", "workdir": "cwd", "filepath": "path",
	"oldstring": "old_text", "oldstr": "old_text", "newstring": "new_text", "newstr": "new_text",
}

var booleans = map[string]bool{"true": true, "yes": true, "1": true, "false": false, "no": false, "0": false}

// input describes the arguments of one tool.
type input struct {
	schema   *jsonschema.Schema
	rewriter Rewriter // nil if the tool has none
}

// normalize returns the arguments in the form that the schema describes.
func (in input) normalize(encoded json.RawMessage) (json.RawMessage, error) {
	given, err := decodeArguments(encoded)
	if err != nil {
		return nil, err
	}
	arguments, err := in.withSchemaNames(given)
	if err != nil {
		return nil, err
	}
	if in.rewriter != nil {
		if err := in.rewriter.Rewrite(arguments); err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(arguments)) {
		schema, value := in.schema.Properties[name], arguments[name]
		if value == "" && schema.Type != "string" {
			delete(arguments, name)
			continue
		}
		converted, ok := convert(value, schema)
		if !ok {
			text, _ := json.Marshal(value) // it was decoded from JSON
			return nil, fmt.Errorf("%s is %.100s: give %s", name, text, describe(schema))
		}
		arguments[name] = converted
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false) // escapes could make a large file six times as long
	err = encoder.Encode(arguments)
	return out.Bytes(), err
}

func decodeArguments(encoded json.RawMessage) (map[string]any, error) {
	value, _ := decode(encoded) // the SDK has parsed the message, so this fails only if there are no arguments
	switch arguments := Unquoted(value).(type) {
	case nil:
		return nil, nil
	case map[string]any:
		return arguments, nil
	}
	return nil, errors.New("the arguments must be a JSON object with a value for each name")
}

func decode(encoded []byte) (value any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}

// Unquoted returns the list or the object that a string holds as JSON. It returns any other value as it is.
func Unquoted(value any) any {
	text, _ := value.(string)
	text = strings.TrimSpace(text)
	if !strings.HasPrefix(text, "[") && !strings.HasPrefix(text, "{") || !json.Valid([]byte(text)) {
		return value
	}
	decoded, _ := decode([]byte(text)) // it is valid
	return decoded
}

// withSchemaNames drops null values, and spells the names as the schema does.
func (in input) withSchemaNames(given map[string]any) (Arguments, error) {
	out, known := Arguments{}, in.schema.PropertyOrder
	for _, spelled := range slices.Sorted(maps.Keys(given)) {
		if given[spelled] == nil {
			continue
		}
		folded := fold(spelled)
		i := slices.IndexFunc(known, func(name string) bool { return fold(name) == folded || name == synonyms[folded] })
		switch {
		case len(known) == 0:
			return nil, fmt.Errorf("there is no argument %.100q: this tool takes none", spelled)
		case i < 0:
			return nil, fmt.Errorf("there is no argument %.100q: give only %s", spelled, strings.Join(known, ", "))
		case out[known[i]] != nil:
			return nil, fmt.Errorf("%s is given twice, with different spellings: give it once", known[i])
		}
		out[known[i]] = given[spelled]
	}
	return out, nil
}

// fold makes timeoutSeconds, timeout-seconds and timeout_seconds the same.
func fold(name string) string {
	return strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "_", ""), "-", ""))
}

// convert returns a value with the schema's type, and reports whether its meaning is clear.
func convert(value any, schema *jsonschema.Schema) (any, bool) {
	if schema.Type == "array" {
		return convertList(Unquoted(value), schema.Items)
	}
	text, ok := Text(value)
	if !ok || schema.Type == "string" {
		return text, ok
	}
	text = strings.ToLower(strings.TrimSpace(text))
	if schema.Type == "boolean" {
		truth, ok := booleans[text]
		return truth, ok
	}
	number, err := strconv.ParseFloat(text, 64)
	exact := math.Abs(number) <= 1<<53 // false for NaN too
	return number, err == nil && exact && (schema.Type == "number" || number == math.Trunc(number))
}

func convertList(value any, items *jsonschema.Schema) ([]any, bool) {
	list, ok := value.([]any)
	out := make([]any, len(list))
	for i := 0; ok && i < len(list); i++ {
		out[i], ok = convert(list[i], items)
	}
	return out, ok
}

// Text returns a string, a number or a boolean as text. It reports false for any other value.
func Text(value any) (string, bool) {
	switch value.(type) {
	case string, json.Number, bool:
		return fmt.Sprint(value), true
	}
	return "", false
}

func describe(schema *jsonschema.Schema) string {
	switch schema.Type {
	case "array":
		return "a list of " + schema.Items.Type + "s"
	case "boolean":
		return "true or false"
	case "integer":
		return "a whole number"
	}
	return "a " + schema.Type
}
