package clients

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestDockerignore_PackagesAgreeWithDockersLibrary(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t)
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	join := func(separator string, part func() string) string {
		parts := make([]string, 1+random.IntN(3))
		for i := range parts {
			parts[i] = part()
		}
		return strings.Join(parts, separator)
	}
	rule := func() string {
		names := join("/", func() string { return pick("a", "b", "*", "**", "*.env", "**.env", "?", "[^a]", "a*", ".", `\.env`) })
		return pick("", "", "", "!", "! ", "/", "./", "#", " ") + names + pick("", "", "/", " ", "\r")
	}
	cases := make([][2]string, 1500)
	for i := range cases {
		cases[i] = [2]string{join("\n", rule), join("/", func() string { return pick("a", "b", "ab", ".env", "a.env") })}
	}
	encoded, err := json.Marshal(cases)
	require.NoError(t, err)

	python := strings.Fields(ns.Run(`python3 -c 'import json, sys
from omnia_sandboxes._build_context import Ignored
print(*(path in Ignored(text) for text, path in json.loads(sys.argv[1])))' "$1"`, string(encoded)))
	typeScript := strings.Fields(ns.Run(`node --input-type=module --eval '
import { Ignored } from "./clients/typescript/ignored.js";
console.log(...JSON.parse(process.argv[1]).map(([text, path]) => new Ignored(text).has(path)))' "$1"`, string(encoded)))

	require.Len(t, python, len(cases))
	require.Len(t, typeScript, len(cases))
	for i, tc := range cases {
		patterns, err := ignorefile.ReadAll(strings.NewReader(tc[0]))
		require.NoError(t, err)
		want, err := patternmatcher.MatchesOrParentMatches(tc[1], patterns)
		require.NoError(t, err)
		assert.Equal(t, want, python[i] == "True", "Python: %q", tc)
		assert.Equal(t, want, typeScript[i] == "true", "TypeScript: %q", tc)
	}
}
