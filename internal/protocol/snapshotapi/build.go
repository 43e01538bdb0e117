package snapshotapi

import (
	"path"
	"strings"
)

// The tool server's routes for a build. All answer 421 if SandboxParameter names another sandbox.
const (
	// BuildFilesPath takes a PUT of an upload, under FilesParameter, and answers 204.
	BuildFilesPath = "/build/files"
	// BuildPath takes a PUT of a Recipe, which starts the build unless it has begun, and answers 204. The build then goes
	// on by itself. A GET answers with a BuildState. With OffsetParameter it does so at once. Without, it has the end of
	// the log, and first waits a few seconds for a running build to end.
	BuildPath = "/build"
)

// MaxUpload is lower than the limit on snapshots, because an upload passes through kube-apiserver.
const MaxUpload = 1 << 30

// These limit the end of a build's log, which the server keeps in memory. Even an empty line takes some.
const maxLogTail, maxLogTailLines = 16 << 10, 1000

// Recipe has the fields of the API's BuildRecipe that the tool server needs.
type Recipe struct {
	Architecture   string   `json:"architecture,omitempty"`
	Steps          []Step   `json:"steps,omitempty"`
	Start          []string `json:"start,omitempty"`
	Ready          []string `json:"ready,omitempty"`
	E2B            bool     `json:"e2b,omitempty"`
	DockerDefaults bool     `json:"dockerDefaults,omitempty"`

	// StageIndex and Without come from the build's status.stages. If later stages copy from this one, ArchivePath
	// serves those files in place of a snapshot.
	StageIndex int32    `json:"stageIndex,omitempty"`
	Without    []string `json:"without,omitempty"`
	// LogOffset is how many lines the build's earlier sandboxes have logged.
	LogOffset int32 `json:"logOffset,omitempty"`
}

// The additions of a sandbox to its image that a build can do without.
const (
	AddedUser      = "User"
	AddedNPMPrefix = "NPMPrefix"
)

// Step is the API's BuildStep.
type Step struct {
	Instruction string   `json:"instruction"`
	Args        []string `json:"args"`
	User        string   `json:"user,omitempty"`
	Mode        string   `json:"mode,omitempty"`
	Files       string   `json:"files,omitempty"`
	Content     string   `json:"content,omitempty"`
	Expand      bool     `json:"expand,omitempty"`
	Title       string   `json:"title,omitempty"`
	Stage       int32    `json:"stage,omitempty"`
}

// BuildState is how far a build has got in this run of the tool server.
type BuildState struct {
	Started bool `json:"started,omitempty"`
	Ended   bool `json:"ended,omitempty"`
	// Failure is empty unless the build has failed. FailedStep counts from 1, and is zero if no step is to blame.
	Failure    string `json:"failure,omitempty"`
	FailedStep int32  `json:"failedStep,omitempty"`
	Log        Log    `json:"log"`
	// Conflict is the addition that the build may have failed on.
	Conflict string `json:"conflict,omitempty"`
}

// Log is the API's BuildLog.
type Log struct {
	Offset int32    `json:"offset,omitempty"`
	Lines  []string `json:"lines,omitempty"`
}

// Tail returns the last 16 KiB, and at most 1,000 lines.
func (l Log) Tail() Log {
	first := len(l.Lines)
	for size := 0; first > max(len(l.Lines)-maxLogTailLines, 0); first-- {
		if size += len(l.Lines[first-1]) + len(`"",`); size > maxLogTail {
			break
		}
	}
	return Log{Offset: l.Offset + int32(first), Lines: l.Lines[first:]}
}

// SplitPath returns the names in a source of a COPY, or in a path of its archive. Neither can lead out of the context.
func SplitPath(name string) []string {
	return strings.FieldsFunc(path.Clean("/"+name), func(r rune) bool { return r == '/' })
}

// Matches reports whether a source of a COPY and a path agree in as many names as both have.
func Matches(source, names []string) bool {
	for i := range min(len(source), len(names)) {
		if matches, _ := path.Match(source[i], names[i]); !matches && source[i] != names[i] {
			return false
		}
	}
	return true
}
