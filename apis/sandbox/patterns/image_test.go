package patterns

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// hub is the registry of short names.
var hub, _, _ = strings.Cut(NormalizeImage("python"), "/")

func TestImage_Matches(t *testing.T) {
	const registry = "registry.example.com"
	digest := "@sha256:" + strings.Repeat("a", 64)
	for pattern, tt := range map[string]struct{ yes, no []string }{
		registry: {
			[]string{registry + "/x", registry + "/a/b:1", registry + "/x" + digest},
			[]string{registry + ".evil.example/x", registry + ":5000/x", "evil.example/" + registry + "/x", registry, "x"},
		},
		registry + "/team-a/*": {
			[]string{registry + "/team-a/x", registry + "/team-a/x/y:1"},
			[]string{registry + "/team-ab/x", registry + "/team-a", "team-a/x", registry + "/team-a/../b/x", ""},
		},
		registry + "/app": {
			[]string{registry + "/app", registry + "/app:2", registry + "/app" + digest},
			[]string{registry + "/apple", registry + "/app/x"},
		},
		registry + "/app:latest":   {[]string{registry + "/app"}, []string{registry + "/app:latest" + digest}},
		registry + "/app:1.*":      {[]string{registry + "/app:1.2"}, []string{registry + "/app:12", registry + "/app:1.2" + digest}},
		registry + "/app" + digest: {[]string{registry + "/app:any" + digest}, []string{registry + "/app"}},
		registry + "/tasks/eval.*": {[]string{registry + "/tasks/eval.x86.a:1"}, []string{registry + "/tasks/evaluate"}},
		"127.0.0.1:5000/*":         {[]string{"127.0.0.1:5000/x"}, []string{"127.0.0.1:50001/x"}},
		"mirror:5000/*":            {[]string{"mirror:5000/x"}, []string{"mirror:5000"}},
		hub + "/*":                 {[]string{"python", "team/x:1", hub + "/team/x"}, []string{registry + "/python"}},
		hub + "/library/*":         {[]string{"python:3"}, []string{"team/python"}},
		hub + "/python":            {[]string{"python:3", "library/python"}, []string{"python/x"}},
		hub + "/team/*":            {[]string{"team/x"}, []string{"team", "teams/x"}},
	} {
		parsed, err := ParseImage(pattern)
		require.NoError(t, err, pattern)
		for _, image := range tt.yes {
			assert.True(t, parsed.Matches(image), "%s matches %s", pattern, image)
		}
		for _, image := range tt.no {
			assert.False(t, parsed.Matches(image), "%s does not match %s", pattern, image)
		}
	}
}

func TestParseImage_Refuses(t *testing.T) {
	for want, texts := range map[string][]string{
		"must begin with a registry's host": {"", "python", "node:22", "python:3.13", "team-a/*", "/x"},
		"may have * only at its end":        {"*", "*/x", "*.example.com/x", "registry.example.com*", "example.com/*/x"},
		"write a pattern such as":           {"example.com/", "example.com/Team/*", "https://example.com/x", "example.com/a b"},
	} {
		for _, text := range texts {
			_, err := ParseImage(text)
			assert.ErrorContains(t, err, want, text)
		}
	}
}

func TestParseImage_WithoutAHost_SuggestsAPatternThatWorks(t *testing.T) {
	for text, image := range map[string]string{
		"swebench/*": "swebench/task:1", "python": "python:3", "python:3.*": "python:3.13", "*": "team/x",
	} {
		_, err := ParseImage(text)
		require.ErrorContains(t, err, "For Docker Hub, write docker.io/"+text)
		suggested, err := ParseImage("docker.io/" + text)
		require.NoError(t, err)
		assert.True(t, suggested.Matches(image), text)
	}
}

func TestParseImage_HostWithoutASlash_DoesNotSuggestDockerHub(t *testing.T) {
	for _, text := range []string{"docker.io*", "registry.example.com*", "registry.example.com:5000*"} {
		_, err := ParseImage(text)
		require.ErrorContains(t, err, "after the registry and a slash")
		assert.NotContains(t, err.Error(), "Docker Hub")
	}
}
