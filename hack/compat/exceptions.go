package main

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"sigs.k8s.io/yaml"
)

// breakage is a change that breaks programs.
type breakage struct {
	change string
	users  string
}

// exception accepts changes, each in the words in which the check reports it.
type exception struct {
	Changes []string `json:"changes"`
	Reason  string   `json:"reason"`
}

// readExceptions returns the changes that are accepted.
func readExceptions(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var exceptions []exception
	if err := yaml.UnmarshalStrict(text, &exceptions); err != nil {
		return nil, fmt.Errorf("reading %s: %w", file, err)
	}
	var changes []string
	for i, e := range exceptions {
		if e.Reason == "" {
			return nil, fmt.Errorf("%s: exception %d has no reason: say why it breaks no program, or why that is accepted", file, i+1)
		}
		changes = append(changes, e.Changes...)
	}
	return changes, nil
}

// judge returns an error that names each breakage without an exception, and each exception without a breakage.
func judge(found []breakage, excepted []string) error {
	var errs []error
	for _, b := range found {
		if !slices.Contains(excepted, b.change) {
			errs = append(errs, fmt.Errorf("%s\n    This would break %s that use it", b.change, b.users))
		}
	}
	if len(errs) > 0 {
		errs = append(errs, fmt.Errorf("keep what the last release offered, or list the change with its reason in %s and on the upgrade page", exceptionsFile))
	}
	for _, change := range excepted {
		if !slices.ContainsFunc(found, func(b breakage) bool { return b.change == change }) {
			errs = append(errs, fmt.Errorf("%s lists a change that was not found: remove %q", exceptionsFile, change))
		}
	}
	return errors.Join(errs...)
}
