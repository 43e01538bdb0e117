package patterns

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestIsHost(t *testing.T) {
	for _, name := range []string{"a.io", "1.example.com", "xn--bcher-kva.xn--p1ai"} {
		assert.True(t, IsHost(name), name)
	}
	for _, name := range []string{"", "one", "A.io", "a.io.", "a..io", "-a.io", "a_b.io", "a b.io", "1.2.3.4", "1.0x7f", "*.io", strings.Repeat("a", 64) + ".io", strings.Repeat("a.", 126) + "io"} {
		assert.False(t, IsHost(name), name)
	}
}

func TestCommon(t *testing.T) {
	for pair, want := range map[[2]string]string{
		{"a.io b.io", "b.io c.io"}: "b.io", {"*.a.io", "x.y.a.io"}: "x.y.a.io", {"*.b.a.io", "*.a.io"}: "*.b.a.io", {"*.a.io", "a.io ba.io *.ba.io"}: "",
	} {
		assert.Equal(t, want, strings.Join(Common(strings.Fields(pair[0]), strings.Fields(pair[1])), " "), pair)
	}
}

func TestCheckPath(t *testing.T) {
	for _, path := range []string{"/", "/a/", "/@scope%2Fname", "/a...b", "/.well-known/a", "/100%25", "/a%2520b", "/%C3%A4", "/a;v=1"} {
		assert.NoError(t, CheckPath(path), path)
	}
	for want, paths := range map[string][]string{
		"begin with /": {"", "*"}, "empty segment": {"//a", "/a/%2f"}, "backslash or a control": {`/\`, "/%255c", "/%00", "/%7f"}, "UTF-8": {"/%c0%ae", "/%25u002e"},
		"dot segment": {"/.", "/a/..", "/%2e%2e/a", "/a%252f..%252fb", "/..;/a", "/..%3f", "/%25zz/%252e"}, "more than twice": {"/%25252e"},
	} {
		for _, path := range paths {
			assert.ErrorContains(t, CheckPath(path), want, path)
		}
	}
}

func TestMatchesPath(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"/a", "/a"}: true, {"/a", "/%61"}: true, {"/a/*", "/a/"}: true, {"/a/*", "/a/b/c/d"}: true, {"/*", "/"}: true, {"/a%2Fb/*", "/a%2fb/c"}: true,
		{"/a", "/a/"}: false, {"/a", "/A"}: false, {"/a/*", "/a"}: false, {"/a/*", "/ab/c"}: false, {"/a/b", "/a%2Fb"}: false, {"/a%2Fb", "/a/b"}: false,
	} {
		assert.Equal(t, want, MatchesPath(pair[0], pair[1]), pair)
	}
}
