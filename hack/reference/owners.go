package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// appearsIn matches the line in which templates/type.tpl lists the types that contain or embed a type.
var appearsIn = regexp.MustCompile(`(?m)^Appears in: .*`)

// typeOwners assigns each type to the kind that reaches it in the fewest steps, through fields or subresources.
// SandboxClass and SandboxClaim win a tie, because readers look there first.
func typeOwners(types map[string]string, resources []metav1.APIResource) (map[string]string, error) {
	owners := map[string]string{}
	subresources := map[string][]metav1.APIResource{}
	queue := []string{"SandboxClass", "SandboxClaim"}
	for _, r := range storedKinds(resources) {
		owners[r.Kind] = r.Kind
		subresources[r.Kind] = subresourcesOf(r, resources)
		queue = append(queue, r.Kind)
	}
	names := slices.Sorted(maps.Keys(types))
	for ; len(queue) > 0; queue = queue[1:] {
		parent := queue[0]
		for _, name := range names {
			if _, assigned := owners[name]; assigned {
				continue
			}
			isField := strings.Contains(appearsIn.FindString(types[name]), link(parent))
			if isField || isKindOfAny(name, subresources[parent]) {
				owners[name] = owners[parent]
				queue = append(queue, name)
			}
		}
	}
	for _, name := range names {
		if owners[name] == noKind {
			return nil, fmt.Errorf("no kind uses the type %s: add it to ignoreTypes in config.yaml", name)
		}
	}
	return owners, nil
}

// noKind is the owner of the constants in constants.md.
const noKind = ""

// constantRules assign a block of constants to a kind by its title. The first match wins.
var constantRules = []struct {
	kind  string
	title *regexp.Regexp
}{
	{"Agent", regexp.MustCompile(`pod of an agent`)},
	{"AgentRuntime", regexp.MustCompile(`^Default limits`)},
	{"AgentSession", regexp.MustCompile(`AgentSession|TokenReady|refused activity|principal's|session's input`)},
	{"Connection", regexp.MustCompile(`Connection's`)},
	{"ProjectVersion", regexp.MustCompile(`ProjectVersion|an undo`)},
	{"SandboxBuild", regexp.MustCompile(`SandboxBuild|BuildStep`)},
	{"SandboxPool", regexp.MustCompile(`SandboxPool`)},
	{"SandboxProject", regexp.MustCompile(`SandboxProject`)},
	{"SandboxSnapshot", regexp.MustCompile(`SandboxSnapshot|refused snapshot`)},
	{"ToolRegistry", regexp.MustCompile(`SandboxesValid`)},
	{"SandboxClaim", regexp.MustCompile(`^Reasons|^Condition types`)},
}

func constantsOwner(title string) string {
	for _, rule := range constantRules {
		if rule.title.MatchString(title) {
			return rule.kind
		}
	}
	return noKind
}
