package calllog

import (
	"encoding/json"
	"net/url"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
)

// toolKinds has our own tools. The arguments of any other tool stay out of the log, because they could be anything.
var toolKinds = map[string]string{
	"run_command": kindCommand, "start_process": kindCommand, "check_process": kindCommand, "stop_process": kindCommand,
	"run_code":  kindCode,
	"read_file": kindFile, "write_file": kindFile, "edit_file": kindFile, "list_files": kindFile, "remove_file": kindFile,
	"navigate": kindTool,
}

// OfTool describes the call of an MCP tool.
func OfTool(name string, arguments json.RawMessage) *Entry {
	kind, ours := toolKinds[name]
	if !ours {
		return newEntry(kindTool, name)
	}
	var in struct {
		Command  string   `json:"command"`
		Args     []string `json:"args"`
		Cwd      string   `json:"cwd"`
		PID      int      `json:"pid"`
		Code     string   `json:"code"`
		Language string   `json:"language"`
		Path     string   `json:"path"`
		URL      string   `json:"url"`
	}
	e := newEntry(kind, name)
	defer takeTurn(arguments)()
	// It minds the case of keys, as the tool server's MCP library does.
	e.Unreadable = len(arguments) > 0 && utiljson.Unmarshal(arguments, &in) != nil
	switch kind {
	case kindCommand:
		e.setCommand(strings.TrimSpace(in.Command+" "+quoted(in.Args)), in.Cwd)
		e.PID = in.PID
		e.detaches = name == "start_process"
	case kindCode:
		e.setCode(in.Code, in.Language)
	case kindFile:
		e.addPaths(in.Path)
	default:
		e.URL = withoutSecrets(in.URL)
	}
	return e
}

// withoutSecrets returns a URL without its user, query and fragment. Of a data: URL, only the scheme is left.
func withoutSecrets(text string) string {
	given, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return jsonlog.Clip((&url.URL{Scheme: given.Scheme, Host: given.Host, Path: given.Path}).String(), maxPath)
}

// NoteToolResult adds the result of an MCP tool.
func (e *Entry) NoteToolResult(isError bool, structured json.RawMessage) {
	if isError {
		e.Result = Failed
	}
	var out struct {
		PID      int              `json:"pid"`
		ExitCode *int             `json:"exit_code"`
		Error    *json.RawMessage `json:"error"`
	}
	if e.Kind == kindTool || e.Kind == kindFile || json.Unmarshal(structured, &out) != nil {
		return
	}
	if out.PID != 0 {
		e.setPID(out.PID)
	}
	if out.ExitCode != nil {
		e.setExitCode(*out.ExitCode)
	}
	if out.Error != nil {
		e.Result = Failed
	}
}
