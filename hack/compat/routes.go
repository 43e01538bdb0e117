package main

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// routeText matches a pattern of http.ServeMux that has a method or is for MCP, and a procedure of Connect RPC.
	routeText     = regexp.MustCompile(`^((GET|POST|PUT|PATCH|DELETE) /\S*|/mcp(/\{\S+)?|/[a-z]+\.[A-Z]\w+/\w+)$`)
	procedureText = regexp.MustCompile(`^/[a-z]+\.[A-Z]\w+/\w+$`)
	wildcard      = regexp.MustCompile(`\{\w+\}`)
	headerText    = regexp.MustCompile(`^Omnia(-[A-Z]\w*)+$`)
	queryRead     = regexp.MustCompile(`(^query|\.Query\(\))\.(Get|Has)$`)
)

// readRoutes reads the routes, query parameters and headers of all programs. It takes them from the source, because an
// http.ServeMux does not list its patterns.
func readRoutes(_ context.Context, root string) (promises, error) {
	out := promises{}
	err := walkPackages(root, out.addRoutes)
	return out, err
}

// walkPackages parses each package below pkg and internal, so that it does not matter where in them the code is.
func walkPackages(root string, visit func(files []*ast.File)) error {
	for _, top := range []string{"pkg", "internal"} {
		err := filepath.WalkDir(filepath.Join(root, top), func(folder string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.IsDir() {
				return err
			}
			if entry.Name() == "testdata" {
				return fs.SkipDir
			}
			files, err := parseSources(folder)
			if err != nil {
				return err
			}
			visit(files)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// parseSources parses a package without its tests.
func parseSources(folder string) ([]*ast.File, error) {
	names, err := filepath.Glob(filepath.Join(folder, "*.go"))
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	positions := token.NewFileSet()
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// addRoutes adds the strings of a package that have the form of a route or a header, and the parameters that it reads.
func (p promises) addRoutes(files []*ast.File) {
	var global []ast.Node
	for _, file := range files {
		global = append(global, file)
	}
	for _, file := range files {
		ast.PreorderStack(file, nil, func(node ast.Node, stack []ast.Node) bool {
			switch node := node.(type) {
			case *ast.CallExpr:
				if len(node.Args) == 1 && queryRead.MatchString(types.ExprString(node.Fun)) {
					for _, name := range scope(slices.Concat(global, stack)).values(node.Args[0]) {
						p["parameter "+name] = ""
					}
				}
			case *ast.BasicLit, *ast.BinaryExpr:
				for _, text := range scope(slices.Concat(global, stack)).values(node.(ast.Expr)) {
					p.addRouteText(text)
				}
				sum, isBinary := node.(*ast.BinaryExpr)
				return !isBinary || sum.Op != token.ADD // the parts of a route are not routes
			}
			return true
		})
	}
}

func (p promises) addRouteText(text string) {
	switch {
	case routeText.MatchString(text):
		p[wildcard.ReplaceAllString(text, "{}")] = "" // callers do not see a wildcard's name
		// The source may name a procedure with or without its method, which is always POST.
		if procedureText.MatchString(text) {
			p["POST "+text] = ""
		}
	case headerText.MatchString(text):
		p["header "+text] = ""
	}
}

// scope is the files of a package, followed by the nodes that enclose an expression, from the outermost.
type scope []ast.Node

// values returns the strings that an expression can be. It knows literals, sums, names that are declared with a value,
// and the variables of a loop over a literal. For anything else it returns none.
func (s scope) values(expr ast.Expr) []string {
	var out []string
	switch expr := expr.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(expr.Value); err == nil {
			out = append(out, text)
		}
	case *ast.BinaryExpr:
		if expr.Op != token.ADD {
			return nil
		}
		for _, left := range s.values(expr.X) {
			for _, right := range s.values(expr.Y) {
				out = append(out, left+right)
			}
		}
	case *ast.Ident:
		for _, meaning := range s.lookup(expr.Name, expr.Pos()) {
			out = append(out, s.values(meaning)...)
		}
	}
	return out
}

// lookup returns the expressions for which a name stands at a position.
func (s scope) lookup(name string, at token.Pos) []ast.Expr {
	for _, node := range slices.Backward(s) {
		var value ast.Expr
		switch node := node.(type) {
		case *ast.RangeStmt:
			inBody := node.Body.Pos() < at && at < node.Body.End()
			if inBody && (isName(node.Key, name) || isName(node.Value, name)) {
				return s.elements(node.X)
			}
		case *ast.BlockStmt:
			for _, statement := range node.List {
				if found := declaredValue(statement, name); found != nil && statement.End() <= at && at < node.End() {
					value = found
				}
			}
		case *ast.File:
			for _, declaration := range node.Decls {
				if found := declaredValue(declaration, name); found != nil {
					value = found
				}
			}
		}
		if value != nil {
			return []ast.Expr{value}
		}
	}
	return nil
}

// elements returns the keys of a map literal or the elements of a slice literal, which may be given by its name.
func (s scope) elements(expr ast.Expr) []ast.Expr {
	var out []ast.Expr
	switch expr := expr.(type) {
	case *ast.Ident:
		for _, meaning := range s.lookup(expr.Name, expr.Pos()) {
			out = append(out, s.elements(meaning)...)
		}
	case *ast.CompositeLit:
		for _, element := range expr.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok {
				element = pair.Key
			}
			out = append(out, element)
		}
	}
	return out
}

// declaredValue returns the value with which a statement or a declaration declares a name, or nil.
func declaredValue(node ast.Node, name string) ast.Expr {
	switch node := node.(type) {
	case *ast.DeclStmt:
		return declaredValue(node.Decl, name)
	case *ast.GenDecl:
		for _, spec := range node.Specs {
			if value := declaredValue(spec, name); value != nil {
				return value
			}
		}
	case *ast.ValueSpec:
		i := slices.IndexFunc(node.Names, func(declared *ast.Ident) bool { return declared.Name == name })
		if i >= 0 && len(node.Values) == len(node.Names) {
			return node.Values[i]
		}
	case *ast.AssignStmt:
		i := slices.IndexFunc(node.Lhs, func(declared ast.Expr) bool { return isName(declared, name) })
		if i >= 0 && len(node.Rhs) == len(node.Lhs) && node.Tok == token.DEFINE {
			return node.Rhs[i]
		}
	}
	return nil
}

func isName(expr ast.Expr, name string) bool {
	ident, ok := expr.(*ast.Ident)
	return ok && ident.Name == name
}
