package pages

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStepsOf_PairsCommandsWithTheirOutput(t *testing.T) {
	const page = "```sh\none\n```\n```yaml\na: b\n```\n<!-- not run: why -->\n```sh\nnot\n```\n```sh\ntwo\n```\nIt prints:\n```text\na.…c\nd\n```\n"
	steps := stepsOf(page)
	require.Equal(t, []step{{"one\n", ""}, {"two\n", "a.…c\nd\n"}}, steps)
	assert.Regexp(t, patternOf(steps[1].shows), "a.bc\nmore\nd")
	assert.NotRegexp(t, patternOf(steps[1].shows), "d\na.bc")
}
