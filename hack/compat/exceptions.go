package main

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"sigs.k8s.io/yaml"
)

// exception accepts changes, each in the words in which the check reports it.
type exception struct {
	Changes []string `json:"changes"`
	Reason  string   `json:"reason"`
}

// readExceptions returns the changes that a file accepts.
func readExceptions(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var exceptions []exception
	if err := yaml.UnmarshalStrict(text, &exceptions); err != nil {
		return nil, fmt.Errorf("reading %s: %w", file, err)
	}
	var accepted []string
	for i, e := range exceptions {
		if e.Reason == "" {
			return nil, fmt.Errorf("%s: exception %d has no reason: say what users gain", file, i+1)
		}
		accepted = append(accepted, e.Changes...)
	}
	return accepted, nil
}

// judge returns an error that names each change without an exception, and each exception without a change.
func judge(changes, accepted []string) error {
	var errs []error
	for _, change := range changes {
		if !slices.Contains(accepted, change) {
			errs = append(errs, errors.New(change))
		}
	}
	if len(errs) > 0 {
		errs = append(errs, fmt.Errorf("the last release's user docs show these names: keep them, or list each "+
			"change with its reason in %s, and give it an upgrade step in CHANGELOG.md", exceptionsFile))
	}
	for _, change := range accepted {
		if !slices.Contains(changes, change) {
			errs = append(errs, fmt.Errorf("%s lists a change that was not found: remove %q", exceptionsFile, change))
		}
	}
	return errors.Join(errs...)
}
