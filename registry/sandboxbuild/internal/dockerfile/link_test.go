package dockerfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
)

func lines(text string) v1alpha1.Dockerfile {
	return v1alpha1.Dockerfile{Text: strings.ReplaceAll(text, "; ", "\n")}
}

// outline writes a step's stage as #N.
func outline(t *testing.T, file v1alpha1.Dockerfile) string {
	recipe, _, err := Convert(file)
	require.NoError(t, err, file.Text)
	require.Empty(t, validation.ValidateBuildRecipe(&recipe, nil), file.Text)
	steps := []string{recipe.Image}
	for _, step := range recipe.Steps {
		name := strings.TrimSuffix(fmt.Sprint(step.Instruction, "#", step.Stage), "#0")
		steps = append(steps, strings.Join(append([]string{name}, step.Args...), " "))
	}
	return strings.Join(steps, "; ")
}

func TestConvert_HasEachNeededStageOnce_AndJoinsChains(t *testing.T) {
	for _, tc := range [][2]string{
		{"FROM a AS One; USER 1; FROM b; COPY --from=ONE x y z", "a; USER 1; FROM b; COPY#1 x y z"},
		{"FROM a; COPY --from=b x y; COPY --from=b z y", "b; FROM a; COPY#1 x y; COPY#1 z y"},
		{"FROM scratch; ONBUILD RUN x; FROM b; USER 2", "b; USER 2"},
		{"FROM a AS a; USER 1; FROM a AS two; USER 2; FROM two", "a; USER 1; USER 2"},
		{"FROM a AS s; USER 1; FROM s; FROM s; COPY --from=1 x y", "a; USER 1; FROM#1; FROM#1; COPY#2 x y"},
		{"FROM a AS s; USER 1; FROM s; COPY --from=s x y", "a; USER 1; FROM#1; FROM#1; COPY#2 x y"},
	} {
		assert.Equal(t, tc[1], outline(t, lines(tc[0])), tc[0])
	}
}

func TestConvert_Target(t *testing.T) {
	file := lines("FROM a AS one; USER 1; FROM one AS two; COPY --from=three x y; FROM b AS three")
	file.Target = "one"
	assert.Equal(t, "a; USER 1", outline(t, file))
	for target, want := range map[string]string{"two": "--from=three x y names a later", "four": "no stage"} {
		file.Target = target
		_, _, err := Convert(file)
		assert.ErrorContains(t, err, want)
	}
}

func TestConvert_AStageInheritsFromItsImage(t *testing.T) {
	file := lines("FROM a; RUN x")
	file.ImageConfigs = map[string]v1alpha1.ImageConfig{"a": {User: "app", Home: "/app", Shell: []string{"bash", "-c"}}}
	assert.Equal(t, "a; ENV HOME '/app'; USER 'app'; RUN bash -c x", outline(t, file))
}

func TestConvert_AnEntrypointDropsOnlyAnInheritedCmd(t *testing.T) {
	for text, want := range map[string]string{
		`FROM a`:                              "[] true [] true",
		`FROM a; CMD ["c"]`:                   "[] true [c] false",
		`FROM a; ENTRYPOINT []`:               "[] false [] false",
		`FROM a; CMD ["c"]; ENTRYPOINT ["e"]`: "[e] false [c] false",
		`FROM a AS s; CMD ["c"]; FROM s; ENTRYPOINT ["e"]`: "[e] false [] false",
	} {
		_, info, err := Convert(lines(text))
		require.NoError(t, err)
		assert.Equal(t, want, fmt.Sprint(info.Entrypoint, info.InheritsEntrypoint, info.Cmd, info.InheritsCmd), text)
	}
}

func TestConvert_MoreThan32Stages_AreNotValid(t *testing.T) {
	text := "FROM a"
	for stage := range 32 {
		outline(t, lines(text))
		text += fmt.Sprintf("; FROM a; COPY --from=%d x y", stage)
	}
	recipe, _, err := Convert(lines(text))
	require.NoError(t, err)
	assert.ErrorContains(t, validation.ValidateBuildRecipe(&recipe, nil).ToAggregate(), "32 stages")
}

func TestConvert_AFromThatDependsOnTheArchitecture_TiesTheBuildToIt(t *testing.T) {
	for given, want := range map[string]string{"": "a amd64", "arm64": "b arm64"} {
		file := lines("FROM a AS linux-amd64; FROM b AS linux-arm64; FROM $TARGETOS-${TARGETARCH}")
		file.Args = map[string]string{"TARGETARCH": given}
		recipe, _, err := Convert(file)
		require.NoError(t, err)
		assert.Equal(t, want, recipe.Image+" "+recipe.Architecture)
	}
}
