package validation

import (
	"fmt"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// The fields that the templates of a class's arguments can use. Each is a string.
var (
	sessionFields   = []string{"Connection", "SignedOutPrefixes", "StateFile"}
	enrolmentFields = []string{"Connection", "StartURL", "StateDomains", "MaxDuration", "StateEndpoint", "TokenFile"}
)

// maxTemplateBytes is the longest argument that the +k8s tags allow. They refuse a longer one, and it is not parsed here.
const maxTemplateBytes = 4096 * utf8.UTFMax

func validateTemplates(args, fields []string, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, arg := range args {
		if len(arg) > maxTemplateBytes {
			continue
		}
		if fault := templateFault(arg, fields); fault != "" {
			errs = append(errs, field.Invalid(at.Index(i), arg, strings.Join(strings.Fields(fault), " "))) // it may quote several lines
		}
	}
	return errs
}

// templateFault says why an argument cannot be rendered with the fields; empty if it can. It never executes the template, because a tenant
// could write one that runs for ever.
func templateFault(text string, fields []string) string {
	t, err := template.New("argument").Parse(text)
	if err != nil {
		return "must be a Go text/template: " + err.Error()
	}
	if len(t.Templates()) > 1 {
		return "may not define templates: write the argument out"
	}
	if t.Tree == nil {
		return ""
	}
	return templateChecker{fields}.check(t.Root, false)
}

type templateChecker struct{ fields []string }

// check gives the first fault of a node. inWith says that the node is inside a with, where the dot is not the fields.
func (c templateChecker) check(node parse.Node, inWith bool) string {
	switch n := node.(type) {
	case *parse.ListNode:
		if n == nil {
			return "" // there is no else
		}
		return c.first(inWith, n.Nodes...)
	case *parse.ActionNode:
		return c.check(n.Pipe, inWith)
	case *parse.PipeNode:
		for _, command := range n.Cmds {
			if fault := c.first(inWith, command.Args...); fault != "" {
				return fault
			}
		}
	case *parse.IfNode:
		return c.first(inWith, n.Pipe, n.List, n.ElseList)
	case *parse.WithNode:
		if fault := c.first(inWith, n.Pipe, n.ElseList); fault != "" {
			return fault
		}
		return c.check(n.List, true)
	case *parse.RangeNode:
		return "may not use range: every field is a string"
	case *parse.TemplateNode:
		return "may not call templates: write the argument out"
	case *parse.FieldNode:
		if inWith {
			return fmt.Sprintf("%s is evaluated against the value of the enclosing with action: write $%s", n, n)
		}
		return c.known(n.Ident)
	case *parse.VariableNode:
		if len(n.Ident) > 1 && n.Ident[0] == "$" {
			return c.known(n.Ident[1:])
		}
		if len(n.Ident) > 1 {
			return fmt.Sprintf("%s: a string has no fields", n)
		}
	case *parse.ChainNode:
		return fmt.Sprintf("%s: a string has no fields", n)
	}
	return ""
}

func (c templateChecker) first(inWith bool, nodes ...parse.Node) string {
	for _, node := range nodes {
		if fault := c.check(node, inWith); fault != "" {
			return fault
		}
	}
	return ""
}

func (c templateChecker) known(name []string) string {
	if len(name) == 1 && slices.Contains(c.fields, name[0]) {
		return ""
	}
	return fmt.Sprintf("uses the unknown field .%s: the fields are .%s", strings.Join(name, "."), strings.Join(c.fields, ", ."))
}
