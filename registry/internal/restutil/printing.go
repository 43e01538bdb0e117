package restutil

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metatable "k8s.io/apimachinery/pkg/api/meta/table"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

// The columns that all kinds have.
var (
	NameColumn = metav1.TableColumnDefinition{Name: "Name", Type: "string", Format: "name", Description: metav1.ObjectMeta{}.SwaggerDoc()["name"]}
	AgeColumn  = metav1.TableColumnDefinition{Name: "Age", Type: "date", Description: metav1.ObjectMeta{}.SwaggerDoc()["creationTimestamp"]}
)

// Table returns what prints a kind's objects and lists. cells returns the cells of one object, which has this age.
func Table[T runtime.Object](columns []metav1.TableColumnDefinition, cells func(T, string) []any) rest.TableConvertor {
	return printer[T]{columns, cells}
}

type printer[T runtime.Object] struct {
	columns []metav1.TableColumnDefinition
	cells   func(object T, age string) []any
}

func (p printer[T]) ConvertToTable(_ context.Context, obj, options runtime.Object) (*metav1.Table, error) {
	rows, err := metatable.MetaToTableRow(obj, func(item runtime.Object, _ metav1.Object, _, age string) ([]any, error) {
		return p.cells(item.(T), age), nil
	})
	if err != nil {
		return nil, fmt.Errorf("printing a %T: %w", obj, err)
	}
	table := &metav1.Table{Rows: rows}
	if list, err := meta.ListAccessor(obj); err == nil {
		table.ResourceVersion, table.Continue, table.RemainingItemCount = list.GetResourceVersion(), list.GetContinue(), list.GetRemainingItemCount()
	} else if item, err := meta.CommonAccessor(obj); err == nil {
		table.ResourceVersion = item.GetResourceVersion()
	}
	if opt, ok := options.(*metav1.TableOptions); !ok || !opt.NoHeaders {
		table.ColumnDefinitions = p.columns
	}
	return table, nil
}

func PrintPhase(phase string, deleted *metav1.Time) string {
	if deleted != nil {
		return "Terminating"
	}
	return phase
}

// PrintClassName prints a class like kubectl does: the short name of its kind, and its name.
func PrintClassName(ref sandbox.ClassReference) string {
	if ref.Name == "" {
		return ""
	}
	if ref.Kind == sandbox.ClusterSandboxClassKind {
		return "csbc/" + ref.Name
	}
	return "sbc/" + ref.Name
}

// PrintAddresses prints addresses as port=host:port.
func PrintAddresses(addresses map[string]string) string {
	var out []string
	for port, address := range addresses {
		out = append(out, port+"="+address)
	}
	slices.Sort(out)
	return strings.Join(out, ",")
}

// PrintSome prints the first entries of a list.
func PrintSome(list []string) string {
	const shown = 3
	if len(list) > shown {
		return fmt.Sprintf("%s + %d more", strings.Join(list[:shown], ","), len(list)-shown)
	}
	return cmp.Or(strings.Join(list, ","), "<none>")
}

// PrintOwner prints the AgentRuntime that something belongs to, or its Agent.
func PrintOwner(runtimeName string, agent *sandbox.AgentReference) string {
	if agent != nil {
		return "agent/" + agent.Name
	}
	return runtimeName
}
