package framework

import (
	"os"
	"testing"
)

// Full reports whether the long forms of tests run too, as in `make test-full`.
func Full() bool { return os.Getenv("FULL_TESTS") != "" }

// LongFormOf skips a test unless the long forms run. short names the test that keeps the same promise in `make test`.
func LongFormOf(t testing.TB, short string) {
	t.Helper()
	if !Full() {
		t.Skipf("a long form of %s: set FULL_TESTS=1 to run it", short)
	}
}
