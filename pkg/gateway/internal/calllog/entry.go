// Package calllog describes calls for the gateway's log of calls. It decodes only the fields that an Entry has, so
// variables, input, output and the content of files cannot reach the log.
package calllog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
)

// Limits in bytes, and that of the number of paths.
const (
	maxCommand = 4096
	maxPath    = 1024
	maxName    = 128
	maxPaths   = 32
)

// Kinds of calls.
const (
	kindCommand = "command"
	kindCode    = "code"
	kindFile    = "file"
	kindTool    = "tool"
)

// Results of a call that the sandbox has answered.
const (
	Succeeded = "Succeeded"
	Failed    = "Failed"
	// Running is for a command that goes on after its call.
	Running = "Running"

	cancelled = "Cancelled"
)

// Entry is one line of the log. Operators' scripts read its fields: see docs/reference/telemetry.md.
type Entry struct {
	Log       string    `json:"log"`
	Time      time.Time `json:"time"`
	Caller    string    `json:"caller,omitempty"`
	Key       string    `json:"key,omitempty"`
	Namespace string    `json:"namespace"`
	Claim     string    `json:"claim,omitempty"`
	UID       types.UID `json:"uid,omitempty"`
	Runtime   string    `json:"runtime"`
	Session   string    `json:"session"`
	Handle    string    `json:"handle"`

	Kind       string   `json:"kind"`
	Operation  string   `json:"operation"`
	Command    string   `json:"command,omitempty"`
	Cwd        string   `json:"cwd,omitempty"`
	Paths      []string `json:"paths,omitempty"`
	URL        string   `json:"url,omitempty"`
	Language   string   `json:"language,omitempty"`
	CodeBytes  int      `json:"codeBytes,omitempty"`
	CodeSHA256 string   `json:"codeSHA256,omitempty"`
	PID        int      `json:"pid,omitempty"`
	// Unreadable marks a request that could not be decoded in full, so that the fields above may be incomplete.
	Unreadable bool `json:"unreadable,omitempty"`

	Result       string  `json:"result"`
	ExitCode     *int    `json:"exitCode,omitempty"`
	Milliseconds float64 `json:"milliseconds"`

	morePaths int
	// detaches is set for a call whose command can outlast it, and detached once that command is known to run.
	detaches, detached bool
}

func newEntry(kind, operation string) *Entry {
	return &Entry{Log: "calls", Kind: kind, Operation: jsonlog.Clip(operation, maxName), Result: Succeeded}
}

// Complete prepares the entry for the log. failure is why the sandbox did not answer in full; empty if it did.
func (e *Entry) Complete(failure string) {
	callerLeft := failure == "" || failure == cancelled
	switch {
	case e.ExitCode != nil:
	case e.detached && callerLeft && e.Result != Failed:
		e.Result = Running
	case failure != "":
		e.Result = failure
	}
	if e.morePaths > 0 {
		e.Paths = append(e.Paths, fmt.Sprintf("[cut: %d more paths]", e.morePaths))
	}
	for _, name := range []*string{&e.Runtime, &e.Handle, &e.Language} {
		*name = jsonlog.Clip(*name, maxName)
	}
}

func (e *Entry) addPaths(paths ...string) {
	for _, path := range paths {
		switch {
		case path == "":
		case len(e.Paths) == maxPaths:
			e.morePaths++
		default:
			e.Paths = append(e.Paths, jsonlog.Clip(path, maxPath))
		}
	}
}

func (e *Entry) setCode(code, language string) {
	sum := sha256.Sum256([]byte(code))
	e.CodeBytes = len(code)
	e.CodeSHA256 = hex.EncodeToString(sum[:])
	e.Language = language
}

func (e *Entry) setCommand(line, cwd string) {
	e.Command = jsonlog.Clip(line, maxCommand)
	e.Cwd = jsonlog.Clip(cwd, maxPath)
}

func (e *Entry) setPID(pid int) {
	e.PID = pid
	e.detached = e.detaches
}

func (e *Entry) setExitCode(code int) {
	e.ExitCode = &code
	if code != 0 {
		e.Result = Failed
	}
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// commandLine returns a program and its arguments as a shell would read them. For the shells that the SDKs add to each
// command line, it returns that line.
func commandLine(program string, args []string) string {
	if last := len(args) - 1; last > 0 {
		ours := program == "" && slices.Equal(args[:last], []string{"-c"})
		ofE2B := program == "/bin/bash" && slices.Equal(args[:last], []string{"-l", "-c"})
		if ours || ofE2B {
			return args[last]
		}
	}
	if program == "" {
		return quoted(args)
	}
	return quoted(slices.Concat([]string{program}, args))
}

func quoted(words []string) string {
	var line strings.Builder
	for i, word := range words {
		if i > 0 {
			line.WriteByte(' ')
		}
		if !plainWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		line.WriteString(word)
	}
	return line.String()
}
