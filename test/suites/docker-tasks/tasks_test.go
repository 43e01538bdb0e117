package dockertasks

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

// TestDocker_Tasks compares the results of our own tasks.
func TestDocker_Tasks(t *testing.T) { evaluation.ComparesWithDocker(t, "test_tasks.py") }
