// Command compat checks that programs which were written against the last release keep working. It compares what this tree offers them with
// the record in hack/compat/released. Additions pass. A removal or a change fails, unless exceptions.yaml lists it.
//
//	go run ./hack/compat                  check this tree
//	go run ./hack/compat -record FOLDER   replace the record by that of the release that is checked out in FOLDER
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
	recordFolder   = "hack/compat/released"
	exceptionsFile = "hack/compat/exceptions.yaml"
)

func main() {
	release := flag.String("record", "", "record the release that is checked out in this folder, instead of checking")
	flag.Parse()
	var err error
	if *release != "" {
		err = record(context.Background(), *release)
	} else {
		err = check(context.Background())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func record(ctx context.Context, folder string) error {
	root, err := filepath.Abs(folder)
	if err != nil {
		return err
	}
	for _, s := range surfaces {
		offered, err := s.read(ctx, root)
		if err != nil {
			return fmt.Errorf("reading the surface %s: %w", s.name, err)
		}
		if err := os.WriteFile(s.recordFile(), []byte(offered.String()), 0o644); err != nil {
			return err
		}
	}
	return recordGo(ctx, root)
}

func check(ctx context.Context) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	excepted, err := readExceptions(exceptionsFile)
	if err != nil {
		return err
	}
	// The Go API comes first: if it does not compile, the programs do not either, and its error says more.
	found, err := compareGo(ctx, root)
	if err != nil {
		return err
	}
	var unread error
	for _, s := range surfaces {
		breaks, err := s.compareWithRecord(ctx, root)
		found, unread = append(found, breaks...), errors.Join(unread, err)
	}
	return errors.Join(unread, judge(found, excepted))
}
