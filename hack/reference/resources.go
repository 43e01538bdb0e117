package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// discoveryTest holds the discovery document, and compares it with a running server's. The server itself starts only in a cluster.
	discoveryTest = "test/integration/discovery_test.go"
	serverSource  = "pkg/apiserver/*.go"
)

// servedResources reads the resources from the discovery test. It fails unless they are exactly those in the server's storage maps.
func servedResources(testFile, serverFiles string) ([]metav1.APIResource, error) {
	resources, err := readDiscovery(testFile)
	if err != nil {
		return nil, err
	}
	registered, err := readStorageKeys(serverFiles)
	if err != nil {
		return nil, err
	}
	listed := sets.New[string]()
	for _, r := range resources {
		listed.Insert(r.Name)
	}
	if len(listed) == 0 || !listed.Equal(registered) {
		return nil, fmt.Errorf("the []metav1.APIResource literal in %s must match the map[string]rest.Storage literals in %s: "+
			"only the test has %v, and only the server has %v",
			testFile, serverFiles, sets.List(listed.Difference(registered)), sets.List(registered.Difference(listed)))
	}
	return resources, nil
}

func readDiscovery(path string) ([]metav1.APIResource, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var resources []metav1.APIResource
	for _, element := range elementsOf(file, "[]metav1.APIResource") {
		fields := map[string]ast.Expr{}
		for node := range ast.Preorder(element) {
			if field, ok := node.(*ast.KeyValueExpr); ok {
				fields[types.ExprString(field.Key)] = field.Value
			}
		}
		r := metav1.APIResource{
			Name:       strings.Join(stringsIn(file, fields["Name"]), ""),
			Kind:       strings.Join(stringsIn(file, fields["Kind"]), ""),
			Verbs:      stringsIn(file, fields["Verbs"]),
			ShortNames: stringsIn(file, fields["ShortNames"]),
			Namespaced: fields["Namespaced"] != nil && types.ExprString(fields["Namespaced"]) == "true",
		}
		if r.Name == "" || r.Kind == "" || len(r.Verbs) == 0 {
			return nil, fmt.Errorf("%s: resource %q needs Name, Kind and Verbs, as literals or as variables of that file", path, r.Name)
		}
		resources = append(resources, r)
	}
	return resources, nil
}

func readStorageKeys(pattern string) (sets.Set[string], error) {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		return nil, err
	}
	keys := sets.New[string]()
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, element := range elementsOf(file, "map[string]rest.Storage") {
			if entry, ok := element.(*ast.KeyValueExpr); ok {
				keys.Insert(stringsIn(file, entry.Key)...)
			}
		}
	}
	return keys, nil
}

// elementsOf returns the elements of all composite literals of a type.
func elementsOf(file *ast.File, typeName string) []ast.Expr {
	var elements []ast.Expr
	for node := range ast.Preorder(file) {
		if literal, ok := node.(*ast.CompositeLit); ok && literal.Type != nil && types.ExprString(literal.Type) == typeName {
			elements = append(elements, literal.Elts...)
		}
	}
	return elements
}

// stringsIn returns the string literals in an expression. If it names a variable or a constant of the file, its value is searched.
func stringsIn(file *ast.File, expr ast.Expr) []string {
	if expr == nil {
		return nil
	}
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 && spec.Names[0].Name == types.ExprString(expr) {
			expr = spec.Values[0]
			break
		}
	}
	var found []string
	for node := range ast.Preorder(expr) {
		if literal, ok := node.(*ast.BasicLit); ok {
			if text, err := strconv.Unquote(literal.Value); err == nil {
				found = append(found, text)
			}
		}
	}
	return found
}

// customResources reads the resources that the CRDs in a directory define.
func customResources(dir string) ([]metav1.APIResource, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	if err != nil {
		return nil, err
	}
	var resources []metav1.APIResource
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var crd struct {
			Kind string
			Spec struct {
				Scope string
				Names struct {
					Kind, Plural string
					ShortNames   []string
				}
			}
		}
		if err := yaml.Unmarshal(text, &crd); err != nil {
			return nil, fmt.Errorf("reading %s: %w", path, err)
		}
		if crd.Kind != "CustomResourceDefinition" {
			continue
		}
		names := crd.Spec.Names
		resources = append(resources, metav1.APIResource{
			Name: names.Plural, Kind: names.Kind, ShortNames: names.ShortNames, Namespaced: crd.Spec.Scope == "Namespaced",
		})
	}
	return resources, nil
}

func isSubresource(r metav1.APIResource) bool { return strings.Contains(r.Name, "/") }

// storedKinds returns the resources that are not subresources, sorted by kind.
func storedKinds(resources []metav1.APIResource) []metav1.APIResource {
	stored := slices.DeleteFunc(slices.Clone(resources), isSubresource)
	slices.SortFunc(stored, func(a, b metav1.APIResource) int { return strings.Compare(a.Kind, b.Kind) })
	return stored
}

func subresourcesOf(parent metav1.APIResource, resources []metav1.APIResource) []metav1.APIResource {
	return slices.DeleteFunc(slices.Clone(resources), func(r metav1.APIResource) bool {
		return !strings.HasPrefix(r.Name, parent.Name+"/")
	})
}

func isKindOfAny(kind string, resources []metav1.APIResource) bool {
	return slices.ContainsFunc(resources, func(r metav1.APIResource) bool { return r.Kind == kind })
}

var httpMethods = map[string]string{"get": "GET", "create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE"}

func subresourceTable(subresources []metav1.APIResource, scheme *runtime.Scheme) string {
	if len(subresources) == 0 {
		return ""
	}
	var rows strings.Builder
	rows.WriteString(tableHead("Path", "Verb (HTTP method)", "Request body"))
	for _, r := range subresources {
		var verbs []string
		for _, verb := range r.Verbs {
			verbs = append(verbs, fmt.Sprintf("%s (%s)", code(verb), httpMethods[verb]))
		}
		path := strings.Replace(r.Name, "/", "/{name}/", 1)
		rows.WriteString(row(code(path), strings.Join(verbs, ", "), requestBody(r, scheme)))
	}
	return rows.String()
}

func requestBody(r metav1.APIResource, scheme *runtime.Scheme) string {
	switch {
	case !slices.Contains(r.Verbs, "create") && !slices.Contains(r.Verbs, "update"):
		return "none"
	case strings.HasSuffix(r.Kind, "ProxyOptions"): // describes the URL, and not the body
		return "any; it is forwarded to the sandbox"
	case scheme.Recognizes(v1alpha1.SchemeGroupVersion.WithKind(r.Kind)):
		return link(r.Kind)
	default:
		return r.Kind
	}
}

// fieldSelectors lists the field selectors of a kind, if it has more than the standard ones.
func fieldSelectors(kind string, scheme *runtime.Scheme) string {
	// A scheme cannot list the selectors, but the error for an unknown one does.
	_, _, err := scheme.ConvertFieldLabel(v1alpha1.SchemeGroupVersion.WithKind(kind), "unknown", "")
	_, accepted, found := strings.Cut(fmt.Sprint(err), "use one of ")
	if !found {
		return ""
	}
	return "A list or a watch can select by these fields:\n" + code(strings.Split(accepted, ", ")...) + "."
}
