// Package mcpserver has what our MCP servers add to the SDK, so that they suit models and their clients. The schemas of
// tools use only forms that every model provider accepts, and an argument is accepted in any form whose meaning is clear.
package mcpserver

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// NoticeField is the property of an output schema by which a tool lets the gateway add a notice to its structured results.
const NoticeField = "sandbox_notice"

// Server is an MCP server whose tools are added by Add.
type Server struct {
	*mcp.Server
	inputs   map[string]input // by the tool's name
	withheld map[string]error
}

// Wrap returns a Server for an MCP server that has no tools yet.
func Wrap(server *mcp.Server) *Server {
	s := &Server{Server: server, inputs: map[string]input{}, withheld: map[string]error{}}
	server.AddReceivingMiddleware(s.normalizeArguments)
	return s
}

// AddTool is mcp.AddTool. It must not be called once the server has begun to serve.
func AddTool[In, Out any](s *Server, tool *mcp.Tool, handler mcp.ToolHandlerFor[In, Out]) {
	in := input{schema: schemaOf(reflect.TypeFor[In]())}
	in.rewriter, _ = any(new(In)).(Rewriter)
	s.inputs[tool.Name] = in
	tool.InputSchema = in.schema
	if out := reflect.TypeFor[Out](); out.Kind() != reflect.Interface {
		tool.OutputSchema = outputSchemaOf(out)
	}
	mcp.AddTool(s.Server, tool, handler)
}

// Withhold makes a call of a tool that is not listed fail with this error, which says why.
func (s *Server) Withhold(tool string, why error) { s.withheld[tool] = why }

func schemaOf(t reflect.Type) *jsonschema.Schema {
	schema, err := jsonschema.ForType(t, nil)
	if err != nil {
		panic(fmt.Sprintf("deriving the schema of %s: %v", t, err)) // a mistake in the type, as for mcp.AddTool
	}
	walk(schema, func(s *jsonschema.Schema) {
		if len(s.Types) > 0 { // Gemini rejects a list of types
			s.Type = s.Types[slices.IndexFunc(s.Types, func(name string) bool { return name != "null" })]
			s.Types = nil
		}
		if s.Type == "object" && s.Properties == nil { // OpenAI rejects an object without properties
			s.Properties = map[string]*jsonschema.Schema{}
		}
	})
	return schema
}

// outputSchemaOf allows unknown properties, because a client may keep the schema while its sandbox is replaced by a later release.
func outputSchemaOf(t reflect.Type) *jsonschema.Schema {
	schema := schemaOf(t)
	walk(schema, func(s *jsonschema.Schema) { s.AdditionalProperties = nil })
	schema.Properties[NoticeField] = &jsonschema.Schema{
		Type: "string", Description: "says which files or processes the sandbox has lost, or which hosts it was refused",
	}
	return schema
}

func walk(s *jsonschema.Schema, visit func(*jsonschema.Schema)) {
	visit(s)
	for _, property := range s.Properties {
		walk(property, visit)
	}
	if s.Items != nil {
		walk(s.Items, visit)
	}
}

// normalizeArguments runs before the SDK validates a call's arguments against the schema.
func (s *Server) normalizeArguments(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, request mcp.Request) (mcp.Result, error) {
		call, isCall := request.(*mcp.CallToolRequest)
		if !isCall || call.Params == nil {
			return next(ctx, method, request)
		}
		if why := s.withheld[call.Params.Name]; why != nil {
			return refusal(why), nil
		}
		in, known := s.inputs[call.Params.Name]
		if !known {
			return next(ctx, method, request)
		}
		arguments, err := in.normalize(call.Params.Arguments)
		if err != nil {
			return refusal(err), nil
		}
		call.Params.Arguments = arguments
		return next(ctx, method, request)
	}
}

func refusal(err error) *mcp.CallToolResult {
	result := &mcp.CallToolResult{}
	result.SetError(err)
	return result
}
