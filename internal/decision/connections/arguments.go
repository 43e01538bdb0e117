package connections

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"text/template"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// maxArgument is how many bytes a rendered argument may have, and each value on the way to it. The longest field has some 33 KiB.
const maxArgument = 40 << 10

var (
	errTooLong = errors.New("it is longer than 40 KiB")
	// widths finds the widths and precisions by which printf would fill megabytes.
	widths = regexp.MustCompile(`%[-+# 0-9.\[\]]*(\*|[0-9]{3})`)
)

// boundedFuncs take the place of the template functions that make a text longer. A tenant writes the templates, and the server renders them.
var boundedFuncs = template.FuncMap{
	"print": bounded(fmt.Sprint), "println": bounded(fmt.Sprintln),
	"html": bounded(template.HTMLEscaper), "js": bounded(template.JSEscaper), "urlquery": bounded(template.URLQueryEscaper),
	"printf": func(format string, args ...any) (string, error) {
		if widths.MatchString(format) || strings.Count(format, "%") > 32 {
			return "", errTooLong
		}
		return bounded(func(args ...any) string { return fmt.Sprintf(format, args...) })(args...)
	},
}

func bounded(write func(...any) string) func(...any) (string, error) {
	return func(args ...any) (string, error) {
		var input limited
		for _, arg := range args {
			if _, err := fmt.Fprint(&input, arg); err != nil {
				return "", err
			}
		}
		return write(args...), nil
	}
}

type limited []byte

func (l *limited) Write(p []byte) (int, error) {
	if len(*l)+len(p) > maxArgument {
		return 0, errTooLong
	}
	*l = append(*l, p...)
	return len(p), nil
}

// render renders the arguments at this field of a class, and drops those that are empty.
func render(field string, args []string, fields map[string]string) ([]string, *Refusal) {
	var out []string
	total := 0
	for i, arg := range args {
		var text limited
		parsed, err := template.New("argument").Option("missingkey=error").Funcs(boundedFuncs).Parse(arg)
		if err == nil && parsed.Tree != nil {
			err = parsed.Execute(&text, fields)
		}
		if total += len(text); err == nil && total > maxArgument {
			err = errors.New("the arguments are longer than 40 KiB together")
		}
		if err != nil {
			return nil, refuse(v1alpha1.StatusReasonInvalidClass, "the class's %s[%d] cannot be rendered: %.300s: correct it in the class", field, i, err)
		}
		if len(text) > 0 {
			out = append(out, string(text))
		}
	}
	return out, nil
}
