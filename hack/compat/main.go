// Command compat checks that a program which follows the last release's user docs keeps working. It compares what this
// tree offers with the record in hack/compat/released, which has the names that those docs show. Additions pass. A
// removal or a change fails, unless exceptions.yaml lists it.
//
//	go run ./hack/compat           check this tree
//	go run ./hack/compat -record   replace the record, in a clean checkout of a release
//
// It sees names, types and defaults, and not behaviour.
package main

import (
	"context"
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
	records := flag.Bool("record", false, "record this tree as the last release, instead of checking it")
	flag.Parse()
	if err := run(context.Background(), *records); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, records bool) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	if records {
		return record(ctx, root)
	}
	return check(ctx, root)
}

func record(ctx context.Context, root string) error {
	docs, err := readManual(os.DirFS(root))
	if err != nil {
		return err
	}
	for _, s := range surfaces {
		offered, err := s.read(ctx, root)
		if err != nil {
			return fmt.Errorf("reading the surface %s: %w", s.name, err)
		}
		shown := docs.shown(s, offered)
		if err := os.WriteFile(s.recordFile(root), []byte(shown.String()), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func check(ctx context.Context, root string) error {
	accepted, err := readExceptions(filepath.Join(root, exceptionsFile))
	if err != nil {
		return err
	}
	var changes []string
	for _, s := range surfaces {
		recorded, err := os.ReadFile(s.recordFile(root))
		if err != nil {
			return err
		}
		offered, err := s.read(ctx, root)
		if err != nil {
			return fmt.Errorf("reading the surface %s: %w", s.name, err)
		}
		changes = append(changes, s.compare(parsePromises(string(recorded)), offered)...)
	}
	return judge(changes, accepted)
}
