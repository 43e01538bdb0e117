package sandboxclaim

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
)

func TestClaimName(t *testing.T) {
	tests := map[string]struct{ runtime, session, handle, want string }{
		"a plain runtime: its name leads":            {"my-agent", "s-1", "shell/default", "my-agent-sbx-"},
		"dots: become dashes":                        {"my.agent", "s-1", "shell/default", "my-agent-sbx-"},
		"a leading digit: a letter is put before it": {"7zip", "s-1", "shell/default", "r7zip-sbx-"},
		"a long runtime: is cut":                     {strings.Repeat("a", 63), "s-1", "shell/default", strings.Repeat("a", 34) + "-sbx-"},
		"a cut that ends in a dash: no double dash":  {strings.Repeat("a", 33) + "-b", "s-1", "shell/default", strings.Repeat("a", 33) + "-sbx-"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := Name(tt.runtime, tt.session, tt.handle)
			assert.True(t, strings.HasPrefix(got, tt.want), "%s does not begin with %s", got, tt.want)
			assert.Len(t, strings.TrimPrefix(got, tt.want), sessionDigits+handleDigits)
			assert.Empty(t, validation.ValidateClaimName(got, false))
			assert.Equal(t, got, Name(tt.runtime, tt.session, tt.handle), "the same key has the same name")
		})
	}
}

func TestClaimNameTellsKeysApart(t *testing.T) {
	type key struct{ runtime, session, handle string }
	keys := []key{{"a", "b", "c/d"}, {"a", "b", "c/e"}, {"a", "bc", "/d"}, {"ab", "", "c/d"}, {"a", "b-c", "d/e"}, {"a-b", "c", "d/e"}}
	seen := map[string]key{}
	for _, k := range keys {
		name := Name(k.runtime, k.session, k.handle)
		assert.NotContains(t, seen, name)
		seen[name] = k
	}
}

// The limits of a session depend on its claims being a range of keys in etcd.
func TestClaimName_OfOneSession_DiffersInTheLastDigitsAlone(t *testing.T) {
	session := func(runtime, session, handle string) string {
		name := Name(runtime, session, handle)
		return name[:len(name)-handleDigits]
	}
	assert.Equal(t, session("my-agent", "s", "shell/a"), session("my-agent", "s", "browser/b"))
	assert.NotEqual(t, session("my-agent", "s", "shell/a"), session("my-agent", "t", "shell/a"))
	assert.NotEqual(t, session("my.agent", "s", "shell/a"), session("my-agent", "s", "shell/a"), "they are two runtimes")
}

// FuzzClaimName checks that the name is valid for every valid name of a runtime.
func FuzzClaimName(f *testing.F) {
	f.Fuzz(func(t *testing.T, runtime, session, handle string) {
		acquire := &sandbox.SandboxAcquire{Spec: sandbox.SandboxAcquireSpec{AgentRuntime: runtime, SessionID: "s", Handle: "h/d"}}
		if len(validation.ValidateSandboxAcquire(acquire)) > 0 {
			return // not a valid name of a runtime
		}
		got := Name(runtime, session, handle)
		assert.Empty(t, validation.ValidateClaimName(got, false), "%q of runtime %q", got, runtime)
		assert.LessOrEqual(t, len(got), validation.MaxClaimNameLength)
		assert.Equal(t, got, Name(runtime, session, handle), "the same key has the same name")
		assert.NotEqual(t, got, Name(runtime, session+"x", handle), "another key has another")
	})
}
