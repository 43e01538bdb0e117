package main

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"sigs.k8s.io/yaml"
)

// breakage is a change that breaks programs which were written against a release.
type breakage struct {
	release string
	change  string
	users   string
}

// exception accepts changes since some releases, each in the words in which the check reports it.
type exception struct {
	Releases []string `json:"releases"`
	Changes  []string `json:"changes"`
	Reason   string   `json:"reason"`
}

func (e exception) accepts(b breakage) bool {
	return slices.Contains(e.Releases, b.release) && slices.Contains(e.Changes, b.change)
}

func readExceptions(file string) ([]exception, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var exceptions []exception
	if err := yaml.UnmarshalStrict(text, &exceptions); err != nil {
		return nil, fmt.Errorf("reading %s: %w", file, err)
	}
	for i, e := range exceptions {
		switch {
		case e.Reason == "":
			return nil, fmt.Errorf(
				"%s: exception %d has no reason: say why it breaks no program, or why that is accepted", file, i+1)
		case len(e.Releases) == 0:
			return nil, fmt.Errorf("%s: exception %d has no releases: list the commits that it concerns", file, i+1)
		}
	}
	return exceptions, nil
}

// judge returns an error that names each breakage without an exception, and each exception without a breakage.
func judge(found []breakage, exceptions []exception) error {
	var errs []error
	for _, b := range found {
		if !slices.ContainsFunc(exceptions, func(e exception) bool { return e.accepts(b) }) {
			errs = append(errs, fmt.Errorf("%s\n    This would break %s written for %s", b.change, b.users, b.release))
		}
	}
	if len(errs) > 0 {
		errs = append(errs, fmt.Errorf("keep what these releases offered, or list the change with its releases "+
			"and its reason in %s and on the upgrade page", exceptionsFile))
	}
	for _, e := range exceptions {
		errs = append(errs, e.checkUsed(found))
	}
	return errors.Join(errs...)
}

// checkUsed returns an error unless each of the exception's changes was found for each of its releases.
func (e exception) checkUsed(found []breakage) error {
	var errs []error
	for _, release := range e.Releases {
		for _, change := range e.Changes {
			matches := func(b breakage) bool { return b.release == release && b.change == change }
			if !slices.ContainsFunc(found, matches) {
				errs = append(errs, fmt.Errorf("%s lists a change that was not found since %s: remove %q",
					exceptionsFile, release, change))
			}
		}
	}
	return errors.Join(errs...)
}
