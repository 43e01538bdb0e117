package work

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const installTmux = `command -v tmux && command -v pkill ||
	{ apt-get update; apt-get install --yes --no-install-recommends procps tmux; }`

// terminal is a window of tmux, with a server of its own.
type terminal struct {
	developer
	socket string
}

// opensTerminal runs a command in the checkout, and then prints its exit code.
func (d developer) opensTerminal(command string) terminal {
	folder, err := os.MkdirTemp("", "tmux") // a socket's path must be short
	require.NoError(d.T, err)
	term := terminal{d, filepath.Join(folder, "socket")}
	d.T.Cleanup(func() {
		_, _ = d.Tries(context.Background(), `tmux -S "$1" kill-server; rm -r "$2"`, term.socket, folder)
	})
	script := d.inShop(`trap : INT; ` + command + `; echo "exit $?"; exec sleep 1000`)
	d.Does(`LANG=C.UTF-8 tmux -S "$1" -f /dev/null new-session -d -x 120 -y 40 bash -c "$2"`, term.socket, script)
	return term
}

func (t terminal) tmux(args ...string) string {
	t.T.Helper()
	return t.Does(`tmux -S "$@"`, append([]string{t.socket}, args...)...)
}

// sees waits until the screen matches a pattern.
func (t terminal) sees(pattern string) string {
	t.T.Helper()
	return framework.Eventually(t.T, framework.PodTimeout, "the screen shows "+pattern,
		func(context.Context) (string, error) { return t.tmux("capture-pane", "-p", "-J"), nil },
		regexp.MustCompile(pattern).MatchString)
}

func (t terminal) presses(keys ...string) { t.tmux(append([]string{"send-keys"}, keys...)...) }

// pressesUntil presses a key again if that has had no effect. Codex ignores a key that comes right after a question.
func (t terminal) pressesUntil(key, pattern string) {
	t.T.Helper()
	var pressedAt time.Time
	var pressedOn string
	framework.Eventually(t.T, framework.PodTimeout, key+" leads to "+pattern, func(context.Context) (string, error) {
		screen := t.tmux("capture-pane", "-p", "-J")
		if pressedAt.IsZero() || screen == pressedOn && time.Since(pressedAt) > 5*time.Second {
			t.presses(key)
			pressedAt = time.Now()
			pressedOn = screen
		}
		return screen, nil
	}, regexp.MustCompile(pattern).MatchString)
}

func (t terminal) types(line string) {
	t.presses("-l", line)
	t.presses("Enter")
}

func (t terminal) answers(question, answer string) {
	t.T.Helper()
	t.T.Log(t.sees(question))
	t.types(answer)
}

func (t terminal) killsPlugin() {
	t.Does(`pkill -KILL -P "$1"`, t.tmux("display", "-p", "#{pane_pid}"))
	t.sees("exit 137")
}

// modes returns whether the alternate screen and the mouse are on.
func (t terminal) modes() string { return t.tmux("display", "-p", "#{alternate_on}#{mouse_any_flag}") }

func worksInATerminal(d developer) {
	const command = "work -- bash --norc"
	term := d.opensTerminal(command)
	term.answers(`bash-.*\$`, "echo $TERM $(stty size); kept=yes; touch a b; sed -i s/max/sum/ price.py")
	term.sees("xterm-256color 40 120")
	term.tmux("resize-window", "-x", "100", "-y", "30")
	term.types(`until [ "$(stty size)" = "30 100" ]; do sleep 0.1; done; sh -c 'echo resized-$?; exec sleep 1000'`)
	term.sees("resized-0")
	term.presses("C-c")
	term.answers(`\^C\s+bash`, "echo code-$?")
	term.sees("code-130")

	// The output that has set the modes is no longer kept, and the query would be answered again.
	term.types(`printf '\e[?1049h\e[?1000h'; seq 200000; printf '\e[6n'; read -rsd R; echo asked-$?`)
	term.sees("asked-0")
	term.killsPlugin()
	assert.Empty(d.T, d.status())
	term = d.opensTerminal(command)
	term.answers("asked-0", `until [ "$(stty size)" = "40 120" ]; do sleep 0.1; done; echo kept-$kept`)
	assert.NotContains(d.T, term.sees("kept-yes"), "syntax error")
	assert.Equal(d.T, "11", term.modes())

	term.types("exit 5")
	term.answers(`(?s)A  a.*A  b.*\+    return sum.*Write these changes`, "select")
	assert.Equal(d.T, "00", term.modes())
	term.answers(`A  a \[`, "y")
	term.answers(`A  b \[`, "n")
	term.sees(`M  price.py \[`)
	assert.Empty(d.T, d.status())
	d.runs("echo '# mine' >>price.py") // after the review
	term.types("y")
	d.T.Log(term.sees("(?s)U  price.py.*your own versions.*exit 5"))
	assert.Equal(d.T, "M price.py\n?? a\n?? price.py.conflict-1", d.status())
	assert.Equal(d.T, "max", d.runs("grep -oE 'max|sum' price.py"))
	d.awaitsNoSandbox()
	assert.Contains(d.T, d.runs("work"), "nothing to continue")
}

func asksWhichRun(d developer) {
	const command = "work -- bash --norc"
	var terms []terminal
	for _, name := range []string{"one", "two"} {
		term := d.opensTerminal(command)
		term.answers(`bash-.*\$`, "touch "+name+"; echo has-$(echo [ot][nw]*)")
		term.sees("has-" + name + `\s`)
		terms = append(terms, term)
	}
	for _, term := range terms {
		term.killsPlugin()
	}
	assert.Regexp(d.T, `(?s)1  work-.*2  work-.*no such run`, d.fails("work --resume other"))
	assert.Regexp(d.T, `(?s)also wait: 2.*\nnew-0`, d.runs("echo 'echo new-$?' | "+command), "a script cannot type")

	first := d.opensTerminal(command)
	first.answers(`Which one.*\[1/2/new\]`, "2")
	name := strings.TrimPrefix(regexp.MustCompile("has-(one|two)").FindString(first.sees("has-(one|two)")), "has-")
	second := d.opensTerminal(command)
	assert.NotContains(d.T, second.sees("has-(one|two)"), name)

	first.types("exit")
	first.answers("Write these changes", "yes")
	first.sees("exit 0")
	second.types("exit")
	second.sees("Write these changes")
	second.presses("C-c")
	second.sees("(?s)waits. To decide.*exit 130")
	assert.Equal(d.T, "?? "+name, d.status())
	third := regexp.MustCompile(`--resume \S+`).FindString(d.runs("work -- touch three"))
	assert.Contains(d.T, d.fails("work --changes approve"), "--resume NAME")
	d.runs("work --changes reject " + third + "; work --changes approve")
	assert.Equal(d.T, "?? one\n?? two", d.status())
}
