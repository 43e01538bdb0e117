// Package coverage checks that each guarantee in docs/contributing/guarantees.md names a test that exists. It does not
// run those tests, and cannot tell whether they prove anything. Its own tests also check the documentation's links.
package coverage

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// tableHeader starts each table that is checked.
const tableHeader = "| Guarantee |"

var row = regexp.MustCompile("^\\| [^|]+ \\| `([\\w./-]+): (Test\\w+)` \\|$")

// Faults returns a message for each guarantee on the page that does not name exactly one test in the repository root.
func Faults(page string, root fs.FS) []string {
	var faults []string
	rows := 0
	inTable := false
	for i, line := range strings.Split(page, "\n") {
		switch {
		case strings.HasPrefix(line, tableHeader):
			inTable = true
		case !strings.HasPrefix(line, "|"):
			inTable = false
		case inTable && !strings.HasPrefix(line, "| --- |"):
			rows++
			if err := checkRow(line, root); err != nil {
				faults = append(faults, fmt.Sprintf("line %d: %v", i+1, err))
			}
		}
	}
	if rows == 0 {
		faults = append(faults, fmt.Sprintf("no rows to check: begin the tables with %q", tableHeader))
	}
	return faults
}

// checkRow searches the source text for the row's test, so that build tags hide none.
func checkRow(line string, root fs.FS) error {
	cells := row.FindStringSubmatch(line)
	if cells == nil {
		return fmt.Errorf("malformed row %q: write | guarantee | `package: TestName` |", line)
	}
	dir := cells[1]
	test := cells[2]
	files, err := fs.Glob(root, path.Join(dir, "*_test.go"))
	if err != nil {
		return fmt.Errorf("listing %s: %w", dir, err)
	}
	for _, name := range files {
		source, err := fs.ReadFile(root, name)
		if err != nil {
			return fmt.Errorf("reading %s: %w", name, err)
		}
		if strings.Contains(string(source), "\nfunc "+test+"(") {
			return nil
		}
	}
	return fmt.Errorf("%s has no %s: name the test that checks this row, or write it", dir, test)
}
