package main

import (
	"context"
	"errors"
	"fmt"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// commitHash matches the name of a release, which is also the name of its record's folder.
var commitHash = regexp.MustCompile(`^[0-9a-f]{7,40}$`)

// offer is everything that one version of the product offers to programs.
type offer struct {
	packages []*types.Package
	// promises has those of each surface, by its name.
	promises map[string]promises
}

// readTree reads what the source tree in a folder offers. It builds and runs the tree's programs.
func readTree(ctx context.Context, folder string) (offer, error) {
	root, err := filepath.Abs(folder)
	if err != nil {
		return offer{}, err
	}
	out := offer{promises: map[string]promises{}}
	// The Go API comes first: if it does not compile, the programs do not either, and its error says more.
	if out.packages, err = loadGo(ctx, root); err != nil {
		return offer{}, err
	}
	var errs []error
	for _, s := range surfaces {
		if out.promises[s.name], err = s.read(ctx, root); err != nil {
			errs = append(errs, fmt.Errorf("reading the surface %s: %w", s.name, err))
		}
	}
	return out, errors.Join(errs...)
}

// write stores an offer as the record of a release.
func (o offer) write(folder string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	for _, s := range surfaces {
		if err := os.WriteFile(s.recordFile(folder), []byte(o.promises[s.name].String()), 0o644); err != nil {
			return err
		}
	}
	return writeGoRecord(folder, o.packages)
}

// readReleases returns the record of each release, by its commit.
func readReleases(folder string) (map[string]offer, error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("%s has no record of a release", folder)
	}
	releases := map[string]offer{}
	for _, entry := range entries {
		if releases[entry.Name()], err = readRecord(filepath.Join(folder, entry.Name())); err != nil {
			return nil, fmt.Errorf("reading the record of release %s: %w", entry.Name(), err)
		}
	}
	return releases, nil
}

func readRecord(folder string) (offer, error) {
	packages, err := readGoRecord(folder)
	if err != nil {
		return offer{}, err
	}
	out := offer{packages: packages, promises: map[string]promises{}}
	for _, s := range surfaces {
		text, err := os.ReadFile(s.recordFile(folder))
		if err != nil {
			return offer{}, err
		}
		out.promises[s.name] = parsePromises(string(text))
	}
	return out, nil
}

// compareWithReleases returns every change that breaks the programs of a release, once for each such release.
func compareWithReleases(releases map[string]offer, offered offer) []breakage {
	var all []breakage
	for _, commit := range slices.Sorted(maps.Keys(releases)) {
		found := diffGo(releases[commit].packages, offered.packages)
		for _, s := range surfaces {
			found = append(found, s.compare(releases[commit].promises[s.name], offered.promises[s.name])...)
		}
		for _, b := range found {
			b.release = commit
			all = append(all, b)
		}
	}
	return all
}
