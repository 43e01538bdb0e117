package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// schema is the part of JSON Schema that says what a program may send or will get.
type schema struct {
	Ref        string             `json:"$ref"`
	Type       any                `json:"type"`
	Default    json.RawMessage    `json:"default"`
	Enum       []any              `json:"enum"`
	Required   []string           `json:"required"`
	Properties map[string]*schema `json:"properties"`
	Items      *schema            `json:"items"`
	// Values is the schema of a map's values, or a boolean.
	Values      json.RawMessage    `json:"additionalProperties"`
	Definitions map[string]*schema `json:"definitions"`
}

// addSchema adds the promises of a schema and of all its parts. What is required matters only if programs send it.
func (p promises) addSchema(name string, s *schema, sent bool) {
	p[name] = s.describe()
	for _, value := range s.Enum {
		p[fmt.Sprintf("%s.=%v", name, value)] = ""
	}
	for property, part := range s.Properties {
		p.addSchema(name+"."+property, part, sent)
		if sent && slices.Contains(s.Required, property) {
			p[name+"."+property] += " " + required
		}
	}
	if s.Items != nil {
		p.addSchema(name+".[]", s.Items, sent)
	}
	if values := new(schema); json.Unmarshal(s.Values, values) == nil {
		p.addSchema(name+".{}", values, sent)
	}
}

func (s *schema) describe() string {
	kind := "any"
	switch {
	case s.Ref != "":
		kind = s.Ref[strings.LastIndexAny(s.Ref, "/.")+1:]
	case s.Type != nil:
		kind = fmt.Sprint(s.Type)
	}
	// The OpenAPI generator states the zero value as the default of every field that is not a pointer.
	if slices.Contains([]string{"", `""`, "{}", "0", "false"}, string(s.Default)) {
		return kind
	}
	return kind + ", default " + string(s.Default)
}

// addValues adds each leaf of a JSON value.
func (p promises) addValues(name string, value any) {
	if object, ok := value.(map[string]any); ok && len(object) > 0 {
		for key, part := range object {
			p.addValues(name+"."+key, part)
		}
		return
	}
	text, _ := json.Marshal(value) // it was decoded from JSON
	p[name] = string(text)
}
