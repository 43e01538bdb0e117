package mcpapi

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTakesNotice_OnlyIfAnyTextIsValid(t *testing.T) {
	for schema, want := range map[string]bool{
		`{"type":"object","properties":{"sandbox_notice":{"type":"string"}},"additionalProperties":false}`: true,
		`{"type":"object","properties":{"sandbox_notice":{"type":"string","maxLength":5}}}`:                false,
		`{"type":"object","properties":{"sandbox_notice":{"type":"integer"}}}`:                             false,
		`{"type":"object","properties":{"sandbox_notice":{"type":"string"}},"maxProperties":1}`:            false,
		`{"type":"object"}`: false, `[]`: false, ``: false,
	} {
		assert.Equal(t, want, takesNotice(json.RawMessage(schema)), schema)
	}
}

func TestWithNotice(t *testing.T) {
	for given, want := range map[string]string{
		`{ }`:                                   `{ "sandbox_notice":"new"}`,
		`{"n":12345678901234567890}`:            `{"n":12345678901234567890,"sandbox_notice":"new"}`,
		`{"sandbox_notice" : "own" , "a": [1]}`: `{"sandbox_notice" : "new own" , "a": [1]}`,
		`{"a":{"sandbox_notice":1}}`:            `{"a":{"sandbox_notice":1},"sandbox_notice":"new"}`,
		`[1]`:                                   `[1]`,
	} {
		assert.Equal(t, want, string(withNotice(json.RawMessage(given), "new")))
	}
}
