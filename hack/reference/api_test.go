package main

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const renderedTypes = `
### Agent
Agent is a template. It uses [Model](#model) and [Shared](#shared).
### Model
Appears in: [Agent](#agent), [SandboxAcquire](#sandboxacquire).
### SandboxAcquire
It uses [Model](#model).
### SandboxClaim
| @API_VERSION@ | @DEFAULT SandboxClaim.mode@ | @DEFAULT SandboxClaim.other@ |
### Shared
Appears in: [Agent](#agent), [SandboxClaim](#sandboxclaim).
`

const constantsSource = `package words

// Reasons of the EgressResolved condition.
const (
	Resolved = "Resolved"
)

// Labels of claims.
const (
	Label = "label"
)
`

func loadGroup(t *testing.T, types, constants string) (*apiGroup, error) {
	t.Helper()
	g := &apiGroup{
		apiVersion: "example/v1",
		source:     filepath.Dir(writeFile(t, constants)),
		resources: []metav1.APIResource{
			{Name: "agents", Kind: "Agent"},
			{Name: "sandboxclaims", Kind: "SandboxClaim"},
			{Name: "sandboxclaims/acquire", Kind: "SandboxAcquire", Verbs: []string{"create"}},
		},
	}
	return g, g.load(writeFile(t, types), defaults{"SandboxClaim.mode": {"A", "B"}})
}

func TestKindPage_SharedTypes_AppearOnceAndAreLinked(t *testing.T) {
	g, err := loadGroup(t, renderedTypes, constantsSource)
	require.NoError(t, err)
	scheme, err := newScheme()
	require.NoError(t, err)
	agent := g.kindPage(g.resources[0], scheme)
	claim := g.kindPage(g.resources[1], scheme)

	heading := regexp.MustCompile(`(?m)^#.*`)
	assert.Equal(t, []string{"# Agent", "## Types", "### Model"}, heading.FindAllString(agent, -1),
		"the nearest kind gets a type")
	assert.Equal(t, []string{
		"# SandboxClaim", "## Field selectors", "## Subresources", "### SandboxAcquire", "## Types", "### Shared",
		"## Reasons and constants", "### Reasons of the EgressResolved condition",
	}, heading.FindAllString(claim, -1), "SandboxClaim wins a tie")
	assert.Contains(t, agent, "[Model](#model) and [Shared](sandboxclaim.md#shared)")
	assert.Contains(t, claim, "[Model](agent.md#model)")
	assert.Contains(t, claim, "| example/v1 | `A` or `B` |  |")
	assert.Contains(t, g.kindTable(), "| [Agent](agent.md#agent) | `agents` | cluster |  | Agent is a template. |")
	assert.Contains(t, g.constantsOf(noKind), "### Labels of claims")
}

func TestLoad_SectionWouldBeOnNoPage_Fails(t *testing.T) {
	_, err := loadGroup(t, renderedTypes+"### Orphan\nNothing uses it.\n", constantsSource)
	require.ErrorContains(t, err, "no kind uses the type Orphan")

	_, err = loadGroup(t, renderedTypes, constantsSource+"\n// Reasons of a SandboxPool.\nconst (\nFull = 1\n)\n")
	require.ErrorContains(t, err, "SandboxPool, which is not in example/v1")
}

func TestConstants_HeadingsThatAlertsName_AreOnTheClaimsPage(t *testing.T) {
	constants, err := readWords("../../apis/sandbox/v1alpha1")
	require.NoError(t, err)
	text := (&apiGroup{constants: constants}).constantsOf("SandboxClaim")
	assert.Contains(t, text, "### Reasons of the Ready condition of a Failed claim\n")
	assert.Contains(t, text, "### Reasons of the EgressResolved condition\n")
}
