// Command compat checks that programs which were written against any release keep working. It compares what this tree
// offers them with the record of each release, in hack/compat/released/COMMIT. Additions pass. A removal or a change
// fails, unless exceptions.yaml lists it for that release.
//
//	go run ./hack/compat                               check this tree
//	go run ./hack/compat -record COMMIT -from FOLDER   add the record of a release that is checked out in FOLDER
//
// It sees names, types and defaults, and not behaviour.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

const (
	recordsFolder  = "hack/compat/released"
	exceptionsFile = "hack/compat/exceptions.yaml"
)

func main() {
	commit := flag.String("record", "", "record the release with this short commit hash, instead of checking")
	folder := flag.String("from", "", "folder with a clean checkout of the release that is recorded")
	flag.Parse()
	var err error
	switch {
	case *commit == "" && *folder == "":
		err = check(context.Background())
	case !commitHash.MatchString(*commit) || *folder == "":
		err = errors.New("to record a release, give its commit and its checkout: -record c1ed730 -from /tmp/c1ed730")
	default:
		err = record(context.Background(), *commit, *folder)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func record(ctx context.Context, commit, checkout string) error {
	folder := filepath.Join(recordsFolder, commit)
	if _, err := os.Stat(folder); err == nil {
		return fmt.Errorf("%s exists: what a release has promised does not change", folder)
	}
	offered, err := readTree(ctx, checkout)
	if err != nil {
		return err
	}
	return offered.write(folder)
}

func check(ctx context.Context) error {
	releases, err := readReleases(recordsFolder)
	if err != nil {
		return err
	}
	excepted, err := readExceptions(exceptionsFile)
	if err != nil {
		return err
	}
	offered, err := readTree(ctx, ".")
	if err != nil {
		return err
	}
	return judge(compareWithReleases(releases, offered), excepted)
}
