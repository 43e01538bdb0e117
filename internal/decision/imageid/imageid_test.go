package imageid

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
)

const (
	tag     = "example.com/b:1"
	own     = "example.com/b@"
	foreign = "example.com/a@"
)

var one, two = "sha256:" + strings.Repeat("1", 64), "sha256:" + strings.Repeat("2", 64)

func TestSame_ComparesOnlyDigests(t *testing.T) {
	assert.True(t, Same(own+one, foreign+one))
	assert.False(t, Same(own+one, own+two))
	assert.False(t, Same(one, "example.com/"+one), "that is a tag of the repository sha256")
}

func TestNormalize_IgnoresTheReportedRepository(t *testing.T) {
	assert.Equal(t, own+one, Normalize(tag, own+one), "the keys of stored templates have this form")
	assert.Equal(t, own+one, Normalize(tag, foreign+one))
	assert.Equal(t, own+two, Normalize(tag+"@"+two, foreign+one))
	assert.Equal(t, one, Normalize(tag, one))
}

func TestPreferOwn_NeverFollowsATag(t *testing.T) {
	together := []corev1.ContainerImage{{Names: []string{foreign + one, own + two, tag}}}
	assert.Equal(t, own+two, PreferOwn(tag, foreign+one, together))
	moved := []corev1.ContainerImage{{Names: []string{foreign + one}}, {Names: []string{own + two, tag}}}
	assert.Equal(t, foreign+one, PreferOwn(tag, foreign+one, moved))
}

func TestFallbacks_PullOnlyFromTheClassesRepository_AndEnd(t *testing.T) {
	const usual, never, always = corev1.PullIfNotPresent, corev1.PullNever, corev1.PullAlways
	for name, test := range map[string]struct {
		class Source
		id    string
		want  []Source
	}{
		"its own repository":  {Source{tag, usual}, own + one, []Source{{own + one, usual}}},
		"another repository":  {Source{tag, usual}, foreign + one, []Source{{foreign + one, never}, {own + one, usual}}},
		"always pulled":       {Source{tag, always}, foreign + one, []Source{{own + one, always}}},
		"never pulled":        {Source{tag, never}, own + one, []Source{{own + one, never}}},
		"loaded":              {Source{tag, usual}, one, []Source{{one, never}}},
		"named by its digest": {Source{own + two, usual}, foreign + one, nil},
		"an unknown form":     {Source{tag, usual}, "python", nil},
	} {
		assert.Equal(t, test.want, Fallbacks(test.class, test.class, test.id), name)
		for i, tried := range test.want {
			assert.ElementsMatch(t, test.want[i+1:], Fallbacks(test.class, tried, test.id), name)
		}
	}
}
