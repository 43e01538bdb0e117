package interpreter

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"
)

//go:embed kernel.bash
var bashKernel string

// bashBootstrap starts the shell that kernel.bash describes.
const bashBootstrap = `exec "$BASH" --norc --noediting +H +m -i <&3 60>&1 61>&4 62>&2 2>/dev/null 3<&- 4>&-`

var bashVariable = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// bashRequest sources the code at the top level, where declare makes global variables. An interrupt discards one line,
// so the end has two of its own.
const bashRequest = `__sandbox_begin %d; %s . /dev/fd/63 63<<<%s </dev/null >&60 2>&62 60>&- 61>&- 62>&-
__sandbox_end
__sandbox_end
`

func encodeForBash(e execution) []byte {
	var out []byte
	if e.count == 1 {
		out = []byte(bashKernel)
	}
	code := e.Code
	var variables []string
	for name, value := range e.Env {
		if bashVariable.MatchString(name) {
			variables = append(variables, name+"="+bashQuoted(value))
		} else {
			refusal := fmt.Sprintf("envs has the name %.100q: bash takes only letters, digits and '_'", name)
			code = "echo " + bashQuoted(refusal) + " >&2; false"
		}
	}
	// After a failed expansion such as ${name:?}, an interactive shell runs the next command. So there is only one.
	code = "{ :; " + code + "\n\n}"
	return fmt.Appendf(out, bashRequest, e.count, strings.Join(variables, " "), bashQuoted(code))
}

var bashEscapes = strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\n", `\n`)

// bashQuoted returns a word of one line.
func bashQuoted(text string) string { return "$'" + bashEscapes.Replace(text) + "'" }
