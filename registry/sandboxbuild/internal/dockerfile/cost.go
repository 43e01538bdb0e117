package dockerfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/moby/buildkit/frontend/dockerfile/shell"
)

// BuildKit's parser is linear in the size of its input, but its lexer of variables is not, and cannot be interrupted.
// A conversion therefore has a budget, and pays for the worst case of the lexer's work before that work begins.

const (
	// maxText is more than our clients send.
	maxText = 64 << 10
	// maxWork is the budget. Its unit is a byte that the lexer copies.
	maxWork = 1 << 20
	// parseCost is what a byte costs in the parser, which lexes it up to three times, and collects its words.
	parseCost = 8
	// A pattern takes as long to compile as to match against compileCost bytes, and matchesPerUnit pairs of a pattern's
	// byte and a value's byte make one unit.
	compileCost, matchesPerUnit = 64, 4
)

var (
	errTooCostly = errors.New("it has too many variables to evaluate: write their values out, or move it into a script")
	errNotText   = errors.New("it has NUL bytes or invalid characters: save it as UTF-8")
)

// substitution matches ${NAME/old/new} whatever the name is: a slash comes before any other operator. It is the only
// expansion whose result can be longer than the sum of its parts.
var substitution = regexp.MustCompile(`(?s)\$\{.?[^-+?#%:}]*/`)

// plainVariable matches a ${...} that cannot enclose another: it has no variable, quote or backslash, and is not a
// substitution, whose first part may contain a closing brace.
var plainVariable = regexp.MustCompile(`\$\{\w+(:?[-+?#%][^$'"\\{}]*)?\}`)

// work is how much of the budget has been spent.
type work int

func (w *work) spend(units int) error {
	*w += work(units)
	if *w > maxWork {
		return errTooCostly
	}
	return nil
}

// maxNesting bounds how many ${...} of a text enclose another, even after its backslashes are removed. The lexer copies
// the text once more for each.
func maxNesting(text string) int {
	text = plainVariable.ReplaceAllString(text, "")
	return min(strings.Count(text, "$"), strings.Count(text, "{"))
}

// isText reports whether the lexer reads a text without writing complaints into the server's log.
func isText(text string) bool { return utf8.ValidString(text) && !strings.Contains(text, "\x00") }

// spendOnParsing pays for the instructions with "<<", in which the parser uses the lexer to find here-documents. It
// joins at least those lines that the parser joins, with either escape character.
func (w *work) spendOnParsing(text string) error {
	if len(text) > maxText {
		return fmt.Errorf("it is larger than %d KiB: move its scripts into files", maxText>>10)
	}
	if !isText(text) {
		return errNotText
	}
	var joined strings.Builder
	start := 0
	for i, line := range strings.Split(text+"\nEND", "\n") { // the last line may have a continuation
		line = strings.TrimRightFunc(line, unicode.IsSpace)
		if line == "" || strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		if joined.Len() == 0 {
			start = i + 1
		}
		if strings.HasSuffix(line, `\`) || strings.HasSuffix(line, "`") {
			joined.WriteString(line[:len(line)-1])
			continue
		}
		instruction := joined.String() + line
		joined.Reset()
		if !strings.Contains(instruction, "<<") {
			continue
		}
		if err := w.spend(parseCost * len(instruction) * maxNesting(instruction)); err != nil {
			return fmt.Errorf("line %d: %w", start, err)
		}
	}
	return nil
}

// expand evaluates the quotes and variables of a word.
func (w *work) expand(word string, variables map[string]string) (string, error) {
	if substitution.MatchString(word) {
		return "", errors.New("${NAME/old/new} is not supported before the first step: write the value out")
	}
	if !isText(word) {
		return "", errNotText
	}
	e := &expansion{
		work: w, variables: variables, lexer: shell.NewLex('\\'),
		copies: 1 + maxNesting(word), hasPattern: strings.ContainsAny(word, "#%"), length: len(word),
	}
	if err := w.spend(len(word) * e.copies); err != nil {
		return "", err
	}
	value, _, err := e.lexer.ProcessWord(word, e)
	return value, cmp.Or(e.err, err)
}

// expansion gives the lexer the variables of one word. The lexer asks for each just before it works on it.
type expansion struct {
	work       *work
	variables  map[string]string
	lexer      *shell.Lex
	copies     int
	hasPattern bool
	// length is that of the word and of all values so far. No pattern can be longer.
	length int
	err    error
}

func (e *expansion) Get(name string) (string, bool) {
	value, isSet := e.variables[name]
	cost := len(value) * e.copies
	if e.hasPattern {
		cost += e.length * (compileCost + len(value)) / matchesPerUnit
	}
	e.length += len(value)
	if e.err = e.work.spend(cost); e.err != nil {
		e.lexer.SkipUnsetEnv = true // it then only copies the rest of the word
		return "", false
	}
	return value, isSet
}

func (e *expansion) Keys() []string { return slices.Collect(maps.Keys(e.variables)) }
