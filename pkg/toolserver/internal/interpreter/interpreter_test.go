package interpreter

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// python is an Interpreter with the machine's Python, and empty folders for its work and for the user's packages.
type python struct {
	*Interpreter
	t *testing.T
	// request has all but the code.
	request Request
}

// outcome is what one execution has emitted.
type outcome struct {
	stdout, stderr, text string
	failure              Event
}

func newPython(t *testing.T) python {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("this needs python3")
	}
	t.Parallel()
	watch := memory.NewWatch(fstest.MapFS{})
	in := New(&process.Runner{
		Files:       &filesystem.Files{Workdir: t.TempDir()},
		Env:         append(os.Environ(), "PYTHONUSERBASE="+t.TempDir(), "SHELL=", "PYTHONUNBUFFERED=1"),
		Variables:   func() (process.Environment, error) { return nil, nil },
		KernelKills: watch.KernelKills,
	}, watch)
	t.Cleanup(in.Close)
	return python{Interpreter: in, t: t}
}

// run runs code. If that prints "time is up", its timeout passes at once.
func (p python) run(code string) (out outcome) {
	p.t.Helper()
	ctx, cancel := context.WithCancelCause(waittest.Context(p.t))
	defer cancel(nil)
	p.request.Code = code
	err := p.Run(ctx, p.request, func(event Event) {
		switch event.Type {
		case EventStdout:
			out.stdout += event.Text
			if strings.Contains(out.stdout, "time is up") {
				cancel(errTimeout)
			}
		case EventStderr:
			out.stderr += event.Text
		case EventResult:
			out.text = event.Text
		case EventError:
			out.failure = event
		}
	})
	if !hasTimedOut(ctx) {
		require.NoError(p.t, err)
	}
	return out
}

// succeed returns the output of code, followed by its value.
func (p python) succeed(code string) string {
	p.t.Helper()
	out := p.run(code)
	require.Empty(p.t, out.failure.Traceback, code)
	return out.stdout + out.text
}

func TestImport_OfWhatWasInstalledSinceTheStart_Works(t *testing.T) {
	p := newPython(t)
	if p.succeed("import site; site.ENABLE_USER_SITE") != "True" {
		t.Skip("this Python has no user site")
	}
	p.succeed(`import os, pathlib, sys
user = pathlib.Path(site.getusersitepackages())
def install(path, text=""):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)`)
	assert.Equal(t, "ModuleNotFoundError", p.run("import first").failure.Name)
	p.succeed(`install(user / "first.py")`)
	assert.Equal(t, "True", p.succeed(`all(sys.path.index(str(user)) < sys.path.index(folder)
    for folder in site.getsitepackages() if folder in sys.path)`), "the user's packages hide those of the image")
	p.succeed("import first")

	for name, code := range map[string]string{
		"a folder in a .pth file": `install(pathlib.Path("src/edited.py"))
install(user / "edited.pth", os.path.abspath("src"))
import edited`,
		"a package with the name of its project's folder": `install(pathlib.Path("project/src/project/__init__.py"))
install(user / "project.pth", os.path.abspath("project/src"))
import project
assert project.__file__`,
		"a finder in a .pth file": `install(pathlib.Path("elsewhere/real.py"))
install(user / "finder.py", """import importlib.util
def find_spec(name, *_):
    return importlib.util.spec_from_file_location(name, "elsewhere/real.py") if name == "mapped" else None""")
install(user / "finder.pth", "import sys, finder; sys.meta_path.append(finder)")
import mapped`,
		"another part of a namespace package": `install(pathlib.Path("shared/one.py"))
import shared.one
install(user / "shared/two.py")
import shared.two`,
		"a folder that did not exist": `sys.path.append(os.path.abspath("target"))
try: import targeted
except ImportError: install(pathlib.Path("target/targeted.py"))
import targeted`,
		"a folder whose time has not changed": `before = os.stat(".")
try: import quick
except ImportError: install(pathlib.Path("quick.py"))
os.utime(".", ns=(before.st_atime_ns, before.st_mtime_ns))
import quick`,
	} {
		assert.Empty(t, p.run(code).failure.Traceback, name)
	}
	assert.Equal(t, "1", p.succeed("sys.meta_path.count(sys.modules['finder'])"), "a .pth file runs once")
}

func TestKernel_FilesNamedLikeStandardModules_DoNotBreakIt(t *testing.T) {
	p := newPython(t)
	for _, name := range []string{"json", "shlex", "resource", "types"} {
		require.NoError(t, os.WriteFile(p.runner.Files.Resolve(name+".py"), []byte("1 / 0"), 0o600))
	}
	assert.Equal(t, "hello\n", p.succeed("!echo hello"))
}

func TestPrint_ThatSignalsInterrupt_ArrivesWhole(t *testing.T) {
	printed := newPython(t).succeed(`import signal
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.0001, 0.0001)
print("x" * 3_000_000, end="")
signal.setitimer(signal.ITIMER_REAL, 0);`)
	assert.Equal(t, 3_000_000, strings.Count(printed, "x"))
}

func TestError_WithALargeValue_IsWholeOrSaysWhatIsMissing(t *testing.T) {
	p := newPython(t)
	failure := p.run("raise ValueError('x' * (8 << 20))").failure
	assert.Equal(t, 8<<20, len(failure.Value))
	assert.LessOrEqual(t, len(failure.Traceback), 256<<10)
	assert.Regexp(t, `(?s)line 1.*ValueError.*x\n\[\.\.\. \d+ characters are left out`, failure.Traceback)

	failure = p.run("raise ValueError('first' + '😀' * (1 << 20) + 'last')").failure
	assert.Equal(t, "ValueError", failure.Name)
	rest := strings.ReplaceAll(failure.Value, "😀", "")
	assert.Regexp(t, `^first\n\[\.\.\. \d+ characters are left out.*\]\nlast$`, rest)
}
