package dockerfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

type step = v1alpha1.BuildStep

func run(args ...string) step { return step{Instruction: "RUN", Args: args} }

func TestConvert_Steps(t *testing.T) {
	for text, want := range map[string][]step{
		"run a \\\n# comment\n  b":                     {run("/bin/sh", "-c", "a   b")},
		`RUN --mount=type=cache,target=/c ["a", "$b"]`: {run("a", "$b")},
		"SHELL [\"bash\", \"-ec\"]\nRUN a":             {run("bash", "-ec", "a")},
		"RUN <<EOF\r\na\r\nb\r\nEOF\r\n":               {run("/bin/sh", "-c", "a\nb\n")},
		"RUN sh <<EOF\r\na\r\nEOF\r\n":                 {run("/bin/sh", "-c", "sh <<EOF\na\nEOF")},
		"RUN <<-EOF\n\ta\n\tb\nEOF":                    {run("/bin/sh", "-c", "a\nb\n")},
		"RUN python3 <<'EOF' >out\nprint(1)\nEOF":      {run("/bin/sh", "-c", "python3 <<'EOF' >out\nprint(1)\nEOF")},
		"RUN <<EOF\n#!/bin/awk -f\nEOF":                {run("/bin/sh", "-c", runScript, "sh", "#!/bin/awk -f\n")},
		"ENV A=1 B=\"$A 2\"\r\nENV C two words\r\n": {
			{Instruction: "ENV", Args: []string{"A", "1", "B", `"$A 2"`}},
			{Instruction: "ENV", Args: []string{"C", "two words"}},
		},
		"ARG GIVEN=default UNSET": {{Instruction: "ARG", Args: []string{"GIVEN", `'it'\''s'`}}},
		"ARG TARGETARCH":          {{Instruction: "ARG", Args: []string{"TARGETARCH", "$TARGETARCH"}}},
		"ADD --chown=a:b --chmod=644 --link one two /to/": {
			{Instruction: "ADD", Args: []string{"one", "two", "/to/"}, User: "a:b", Mode: "644", Files: "hash"},
		},
		"COPY <<EOF /to\n$A\nEOF":                    {{Instruction: "COPY", Args: []string{"'EOF'", "/to"}, Content: "$A\n", Expand: true}},
		"EXPOSE 80\nLABEL a=b\nHEALTHCHECK CMD true": nil,
	} {
		file := v1alpha1.Dockerfile{Text: "\ufeffFROM image\n" + text, Files: "hash", Args: map[string]string{"GIVEN": "it's"}}
		recipe, _, err := Convert(file)
		require.NoError(t, err, text)
		for i := range recipe.Steps {
			assert.Regexp(t, `^line \d: \w+ `, recipe.Steps[i].Title)
			recipe.Steps[i].Title = ""
		}
		assert.Equal(t, want, recipe.Steps, text)
	}
}

func TestConvert_ArgsBeforeFromChooseTheImage_AndReachOnlyAStageThatDeclaresThem(t *testing.T) {
	text := "ARG TAG=1 OTHER=x\nARG IMAGE=app:$TAG\nFROM --platform=linux/x86_64 $IMAGE AS main\nARG TAG"

	recipe, _, err := Convert(v1alpha1.Dockerfile{Text: text, Args: map[string]string{"TAG": "2"}})

	require.NoError(t, err)
	assert.Equal(t, "app:2", recipe.Image)
	assert.Equal(t, "amd64", recipe.Architecture)
	assert.Equal(t, []step{{Instruction: "ARG", Args: []string{"TAG", "'2'"}, Title: "line 4: ARG TAG"}}, recipe.Steps)
}

func TestConvert_ReportsSourcesAndTheStartCommand(t *testing.T) {
	file := v1alpha1.Dockerfile{Text: "FROM a\nCOPY one *.txt ./\nCOPY $DIR one /\nENTRYPOINT [\"tini\"]\nCMD serve it"}

	recipe, info, err := Convert(file)

	require.NoError(t, err)
	assert.Equal(t, []string{"one", "*.txt", "."}, info.Sources)
	assert.Equal(t, []string{"tini", "/bin/sh", "-c", "serve it"}, recipe.Start)
	file.NoStart = true
	recipe, info, _ = Convert(file)
	assert.Empty(t, recipe.Start)
	assert.Equal(t, []string{"tini"}, info.Entrypoint)
}

func TestConvert_RefusesByLine(t *testing.T) {
	for text, want := range map[string]string{
		"":                                       "no instructions",
		"ARG A":                                  "no FROM",
		"RUN a":                                  "line 1: RUN comes before FROM",
		"FROM scratch":                           "line 1: FROM scratch is not supported",
		"FROM $UNSET":                            "line 1: FROM $UNSET is not supported",
		"FROM --platform=windows/amd64 a":        "line 1: FROM --platform=windows/amd64 is not supported",
		"# escape=`\nFROM a":                     "line 1: the directive escape",
		"FROM a\nCOPY --parents c d":             "line 2: COPY --parents is not supported",
		"FROM a\nCOPY c":                         "line 2: COPY has no destination",
		"FROM a\nRUN --mount=type=secret,id=a b": "line 2: RUN --mount=type=secret,id=a is not supported",
		"FROM a\nRUN --network=none b":           "line 2: RUN --network=none is not supported",
		"FROM a\nRUN":                            "line 2: RUN has no arguments",
		"FROM a\nRUN []":                         "line 2: RUN has an empty list",
		"FROM a\nRUN <<EOF\nb":                   "line 2: unterminated heredoc",
		"FROM a\nADD https://example.com/b c":    "line 2: ADD https://example.com/b is not supported",
		"FROM a\nONBUILD RUN b":                  "line 2: the instruction ONBUILD is not supported",
		"FROM a AS b #\nFROM b":                  "line 1: FROM is not valid",
		"FROM a\nCOPY --from=0 c d":              "line 2: COPY --from=0 is not valid",
		"FROM a AS b\nCOPY --from=b c d":         "line 2: COPY --from=b is not valid",
		"FROM a\nCOPY --from=$B c d":             "line 2: COPY --from cannot have a variable",
		"FROM a\nADD --from=b c d":               "line 2: ADD --from=b is not supported",
		"FROM scratch AS a\nFROM a":              "line 1: FROM scratch is not supported",
		"FROM a\nRNU b":                          "line 2: the instruction RNU is not supported",
		"FROM a\nENV A":                          "line 2: ENV must have two arguments",
		"FROM a\nSHELL bash -c":                  "line 2: SHELL is not valid",

		"ARG A=a\n" + strings.Repeat("ARG A=$A$A\n", 60) + "FROM a":                                  "line 12: there may be 100 ARGs",
		"ARG A=a\nARG B=${A//a/$A}\nFROM a":                                                          "line 2: ${NAME/old/new}",
		"FROM a\nSHELL [\"" + strings.Repeat("s", 30_000) + "\"]\n" + strings.Repeat("RUN b\n", 400): "line 11: the steps exceed",
	} {
		_, _, err := Convert(v1alpha1.Dockerfile{Text: text})
		assert.ErrorContains(t, err, want, "%.100s", text)
	}
}
