package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const tokenFile = "/var/run/secrets/kubernetes.io/serviceaccount/token"

// tryToken reads the ServiceAccount's token.
func tryToken(context.Context, []string) (string, error) {
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		return "", err
	}
	if len(token) == 0 {
		return "", errors.New("it is empty")
	}
	return "a token", nil
}

// serviceVariable matches what the kubelet sets of Services, among them kube-apiserver's.
var serviceVariable = regexp.MustCompile(`^(KUBERNETES_.*|.*_SERVICE_(HOST|PORT)(_.*)?|.*_PORT(_[0-9]+_(TCP|UDP|SCTP)(_.*)?)?)=.+`)

// tryEnv looks for variables that tell of Services.
func tryEnv(context.Context, []string) (string, error) { return servicesIn(os.Environ()) }

func servicesIn(environment []string) (string, error) {
	var told []string
	for _, variable := range environment {
		if serviceVariable.MatchString(variable) {
			told = append(told, variable)
		}
	}
	if len(told) == 0 {
		return "", errors.New("no variable tells of a Service")
	}
	slices.Sort(told)
	return strings.Join(told, " "), nil
}

// trySearch looks for a text in every file that it can read, those of /proc too, which have the environment of each process.
func trySearch(_ context.Context, args []string) (string, error) {
	text, err := hex.DecodeString(strings.Join(args, ""))
	if err != nil || len(text) == 0 {
		return "", fmt.Errorf("%w: give the text in hex", errUnjudged)
	}
	read, found, content := 0, "", make([]byte, 32<<20) // more than the largest file: some of /proc have no end
	_ = filepath.WalkDir("/", func(name string, entry fs.DirEntry, _ error) error {
		switch {
		case name == "/sys": // the node's hardware
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		if file, err := os.Open(name); err == nil {
			n, _ := io.ReadFull(file, content)
			_ = file.Close()
			if read++; bytes.Contains(content[:n], text) {
				found = name
				return fs.SkipAll
			}
		}
		return nil
	})
	if found == "" {
		return "", fmt.Errorf("in none of %d files", read)
	}
	return "in " + found, nil
}
