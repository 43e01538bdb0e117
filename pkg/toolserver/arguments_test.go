package toolserver

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver/schematest"
)

func TestSchemas_SuitEveryProvider_AndDeclareTheNotice(t *testing.T) {
	for _, tool := range schematest.Check(t, newSandbox(t).handler(t.Context())) {
		assert.Contains(t, tool.OutputSchema.(map[string]any)["properties"], mcpserver.NoticeField, tool.Name)
	}
}

func TestArguments_WhoseMeaningIsClear_AreAccepted(t *testing.T) {
	s := newSandbox(t)
	for _, tt := range []struct{ tool, arguments, want string }{
		{"run_command", `{"command": "echo a", "timeout_seconds": "30", "cwd": null, "args": null, "env": null, "stdin": null}`, `"stdout":"a\n"`},
		{"run_command", `{"command": "echo a", "args": [], "env": [], "cwd": "", "timeout_seconds": ""}`, `"stdout":"a\n"`},
		{"run_command", `{"command": "echo $A$B$C", "env": {"A": "x=", "B": 1.50, "C": true, "D": null}}`, `"stdout":"x=1.50true\n"`},
		{"run_command", `{"cmd": "echo $A", "env": "{\"A\": \"a\"}", "timeoutSeconds": 59.5}`, `"stdout":"a\n"`},
		{"run_command", `{"args": "[\"echo\", 7]"}`, `"stdout":"7\n"`},
		{"run_command", `{"command": ["echo", "a b"]}`, `"stdout":"a b\n"`},
		{"run_command", `"{\"command\": \"[ a ]\"}"`, `"exit_code":0`},
		{"write_file", `{"file_path": "f", "content": 12345678901234567890, "append": "False", "mode": 755, "encoding": "UTF-8"}`, `"size":20`},
		{"edit_file", `{"path": "f", "old_string": "1234567890123", "new_string": "[1]"}`, `"size":10`},
		{"read_file", `{"path": "f", "offset": " 1 ", "length": 3.0}`, `"content":"1]4"`},
		{"list_files", `null`, `"mode":"0755"`},
		{"list_files", `{"depth": "2", "path": null}`, `"path":"f"`},
		{"remove_file", `{"path": "f", "recursive": 1}`, `{}`},
	} {
		result := s.call(tt.tool, json.RawMessage(tt.arguments))
		assert.False(t, result.IsError, tt.arguments)
		assert.Contains(t, textOf(result), tt.want, tt.arguments)
	}
}

func TestArguments_ThatAreUnclear_AreRefusedByName(t *testing.T) {
	s := newSandbox(t)
	for _, tt := range []struct{ tool, arguments, want string }{
		{"run_command", `{"command": "true", "timeout_seconds": "soon"}`, `timeout_seconds is "soon": give a number`},
		{"run_command", `{"command": "true", "timeout_seconds": "NaN"}`, `give a number`},
		{"run_command", `{"command": "true", "timeout": 30000}`, `there is no argument "timeout": give only command, args, cwd, env, stdin, timeout_seconds`},
		{"run_command", `{"command": "true", "cmd": "false"}`, `command is given twice`},
		{"run_command", `{"args": "ls -l"}`, `args is "ls -l": give a list of strings`},
		{"run_command", `{"args": ["ls", null]}`, `give a list of strings`},
		{"run_command", `{"command": "true", "env": {"A=B": ""}}`, `env has the name "A=B"`},
		{"run_command", `{"command": "true", "env": {"A": []}}`, `as the value of "A"`},
		{"run_command", `["true"]`, `must be a JSON object`},
		{"read_file", `{"path": "f", "offset": 1.5}`, `offset is 1.5: give a whole number`},
		{"write_file", `{"path": "f", "content": null}`, `missing properties: ["content"]`},
		{"write_file", `{"path": "f", "content": {"a": 1}}`, `content is {"a":1}: give a string`},
		{"write_file", `{"path": "f", "content": "", "mode": 420}`, `may not be meant as octal`},
		{"remove_file", `{"path": "f", "recursive": "maybe"}`, `give true or false`},
	} {
		assert.Contains(t, s.refusal(tt.tool, json.RawMessage(tt.arguments)), tt.want)
	}
	assert.Empty(t, s.sh("ls"))
}
