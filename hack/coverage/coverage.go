// Package coverage checks guarantees.md and security-tests.md in docs/contributing: each guarantee and each promise there
// must name a test, and every test and declaration that it names must exist. The package does not run those tests, and
// cannot tell whether they prove anything. Its own tests also check the links in the documentation.
package coverage

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// The first header cell of each table that is checked. Its last two columns name the implementation and the tests.
const (
	guaranteesHead = "| Guarantee |"
	promisesHead   = "| Promise |"
)

var (
	row = map[string]*regexp.Regexp{
		guaranteesHead: regexp.MustCompile(`^\| [^|]+ \| ([^|]+) \| ([^|]+) \|$`),
		promisesHead:   regexp.MustCompile(`^\| [^|]+ \| [^|]+ \| ([^|]+) \| ([^|]+) \|$`),
	}
	columns = map[string]string{
		guaranteesHead: "not three columns: write | guarantee | implemented in | tests |",
		promisesHead:   "not four columns: write | promise | attempt | what keeps it | test |",
	}
	code     = regexp.MustCompile("`([^`]+)`")
	test     = regexp.MustCompile(`^([\w./-]+): (Test\w+)(?:/(.+))?$`)
	declared = regexp.MustCompile(`^((?:apis|cmd|hack|pkg|registry|test)/[\w./-]+)\.(\w+)$`)
)

// checker knows the tree that the page speaks of.
type checker struct {
	root     fs.FS
	packages map[string]*names
}

// names are what a package declares, and what its tests spell.
type names struct {
	declared set
	// tests has each test function's strings, among which are the names of its rows; under "" are those outside functions.
	tests map[string]set
}

type set map[string]bool

// Faults are the page's lines that do not hold, each with what to do. root is the repository.
func Faults(page string, root fs.FS) []string {
	lines := strings.Split(page, "\n")
	c := checker{root: root, packages: map[string]*names{}}
	var faults []string
	rows, table := 0, ""
	for i, line := range lines {
		switch {
		case !strings.HasPrefix(line, "|"):
			table = ""
			continue
		case table == "":
			first, _, _ := strings.Cut(strings.TrimPrefix(line, "|"), "|")
			table = "|" + first + "|"
			continue
		case row[table] == nil || strings.HasPrefix(line, "| --- |"):
			continue
		}
		rows++
		cells := row[table].FindStringSubmatch(line)
		if cells == nil {
			faults = append(faults, fmt.Sprintf("line %d: %s", i+1, columns[table]))
			continue
		}
		for _, fault := range append(c.place(cells[1]), c.proof(cells[2])...) {
			faults = append(faults, fmt.Sprintf("line %d: %s", i+1, fault))
		}
	}
	if rows == 0 {
		faults = append(faults, fmt.Sprintf("no rows to check: begin its tables with %q or %q", guaranteesHead, promisesHead))
	}
	return faults
}

// place checks that each `package.Name` in a cell is declared in its package.
func (c checker) place(cell string) (faults []string) {
	for _, quoted := range code.FindAllStringSubmatch(cell, -1) {
		at := declared.FindStringSubmatch(quoted[1])
		if at == nil {
			continue
		}
		if pkg, err := c.read(at[1]); err != nil {
			faults = append(faults, err.Error())
		} else if !pkg.declared[at[2]] {
			faults = append(faults, fmt.Sprintf("%s declares no %s: name the code that implements this row", at[1], at[2]))
		}
	}
	return faults
}

// proof checks the tests in a cell, which are separated by <br>.
func (c checker) proof(cell string) (faults []string) {
	for item := range strings.SplitSeq(cell, "<br>") {
		if fault := c.test(strings.Trim(item, " `")); fault != "" {
			faults = append(faults, fault)
		}
	}
	return faults
}

// test says what a named test lacks; empty if it exists.
func (c checker) test(named string) string {
	parts := test.FindStringSubmatch(named)
	if parts == nil {
		return fmt.Sprintf("%q does not name a test: write `package: TestName` or `package: TestName/row`", named)
	}
	pkg, err := c.read(parts[1])
	switch {
	case err != nil:
		return err.Error()
	case pkg.tests[parts[2]] == nil:
		return fmt.Sprintf("%s has no %s: name the test that checks this row, or write it", parts[1], parts[2])
	case parts[3] != "" && !pkg.tests[parts[2]][parts[3]] && !pkg.tests[""][parts[3]]:
		return fmt.Sprintf("%s of %s has no row %q: name the one that replaced it", parts[2], parts[1], parts[3])
	}
	return ""
}

// read parses a package's files, whatever their build tags.
func (c checker) read(dir string) (*names, error) {
	if known, ok := c.packages[dir]; ok {
		return known, nil
	}
	files, err := fs.Glob(c.root, path.Join(dir, "*.go"))
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("there is no package %s: name it from the repository's root", dir)
	}
	found := &names{declared: set{}, tests: map[string]set{"": {}}}
	for _, name := range files {
		text, err := fs.ReadFile(c.root, name)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, fmt.Errorf("parsing %s: %w", name, err)
		}
		if strings.HasSuffix(name, "_test.go") {
			found.addTests(file)
		} else {
			found.addDeclared(file)
		}
	}
	c.packages[dir] = found
	return found, nil
}

func (n *names) addDeclared(file *ast.File) {
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			n.declared[decl.Name.Name] = true
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					n.declared[spec.Name.Name] = true
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						n.declared[name.Name] = true
					}
				}
			}
		}
	}
}

func (n *names) addTests(file *ast.File) {
	for _, decl := range file.Decls {
		within := n.tests[""]
		if function, ok := decl.(*ast.FuncDecl); ok {
			within = set{}
			if function.Recv == nil {
				n.tests[function.Name.Name] = within
			}
		}
		ast.Inspect(decl, func(node ast.Node) bool {
			if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				if text, err := strconv.Unquote(literal.Value); err == nil {
					within[text] = true
				}
			}
			return true
		})
	}
}
