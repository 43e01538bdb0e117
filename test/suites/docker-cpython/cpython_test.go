package dockercpython

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

// TestDocker_CPython compares the results of CPython's own tests of the operating system.
func TestDocker_CPython(t *testing.T) { evaluation.ComparesWithDocker(t, "test_cpython.py") }
