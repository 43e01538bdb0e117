// Package schematest checks that the tools of an MCP server have schemas that every model provider accepts.
package schematest

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// portable are the keywords that Gemini and OpenAI's strict mode both know.
var portable = []string{"type", "description", "properties", "required", "additionalProperties", "items"}

// Check lists the tools that a handler serves at /mcp, checks their schemas, and returns the tools.
func Check(t *testing.T, handler http.Handler) []*mcp.Tool {
	t.Helper()
	server := httptest.NewServer(handler)
	defer server.Close()
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), &mcp.StreamableClientTransport{Endpoint: server.URL + "/mcp"}, nil)
	require.NoError(t, err)
	defer func() { assert.NoError(t, session.Close()) }()
	listed, err := session.ListTools(t.Context(), nil)
	require.NoError(t, err)
	require.NotEmpty(t, listed.Tools)
	for _, tool := range listed.Tools {
		check(t, tool.Name, tool.InputSchema, true)
		if tool.OutputSchema != nil {
			check(t, tool.Name+" result", tool.OutputSchema, false)
		}
	}
	return listed.Tools
}

// check demands that the objects of an input are closed, as strict mode does, and those of a result open, so that fields can be added.
func check(t *testing.T, at string, value any, closed bool) {
	t.Helper()
	schema, _ := value.(map[string]any)
	for keyword := range schema {
		assert.Contains(t, portable, keyword, at)
	}
	require.IsType(t, "", schema["type"], "%s must have exactly one type", at)
	switch schema["type"] {
	case "array":
		check(t, at+"[]", schema["items"], closed)
	case "object":
		properties, has := schema["properties"].(map[string]any)
		assert.True(t, has, "%s has no properties", at)
		assert.Equal(t, closed, schema["additionalProperties"] == false, "%s: additionalProperties", at)
		for name, property := range properties {
			check(t, at+"."+name, property, closed)
		}
	}
}
