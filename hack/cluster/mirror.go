package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"
)

const (
	// mirrorVariable names a URL or a folder that takes the place of releaseServer.
	mirrorVariable = "KUBERNETES_BINARIES"
	releaseServer  = "https://dl.k8s.io/release"
	// releaseFolder is where a mirror has each program, and its checksum in <program>.sha256.
	releaseFolder = kubernetesVersion + "/bin/linux/" + runtime.GOARCH
)

// mirror is a server or a folder that has Kubernetes' release binaries.
type mirror struct {
	base *url.URL
	// named is true if the user chose it. Its failure is an error then, and no reason to build from source.
	named bool
	// probeTimeout limits the first request. stallTimeout limits the time without a byte in later ones, so a slow line is no failure.
	probeTimeout, stallTimeout time.Duration
}

// newMirror takes the value of mirrorVariable. An empty one means releaseServer.
func newMirror(location string) (mirror, error) {
	m := mirror{named: location != "", probeTimeout: 30 * time.Second, stallTimeout: 30 * time.Second}
	if !m.named {
		location, m.probeTimeout = releaseServer, 5*time.Second
	}
	if !strings.Contains(location, "://") {
		folder, err := filepath.Abs(location)
		m.base = &url.URL{Scheme: "file", Path: folder}
		return m, err
	}
	var err error
	if m.base, err = url.Parse(location); err != nil {
		return mirror{}, mirrorError(errors.Unwrap(err)) // The outer error quotes the URL, which may hold a password.
	}
	return m, nil
}

func mirrorError(cause error) error {
	return fmt.Errorf("%w\n(%s must be a URL or a folder with %s/<program> and <program>.sha256, like %s: repair the mirror, or unset the variable)",
		cause, mirrorVariable, releaseFolder, releaseServer)
}

// provide says how the cluster gets these programs of Kubernetes, and downloads them if it can. The caller builds what is missing afterwards.
func (m mirror) provide(ctx context.Context, l layout, p *progress, programs []string) error {
	if len(programs) == 0 {
		return nil
	}
	err := m.downloadAll(ctx, l, p, programs)
	switch {
	case err == nil || ctx.Err() != nil:
		return err
	case m.named:
		return mirrorError(err)
	}
	p.say("Kubernetes' release binaries cannot be downloaded (%v); %s=<URL or folder> names a mirror", err, mirrorVariable)
	p.say("building Kubernetes %s from source: the first time takes 6 to 15 minutes on two cores", kubernetesVersion)
	return nil
}

func (m mirror) downloadAll(ctx context.Context, l layout, p *progress, programs []string) error {
	if _, err := m.checksum(ctx, programs[0], m.probeTimeout); err != nil {
		return err
	}
	p.say("downloading Kubernetes %s from %s and building only the smaller programs: the first time takes some minutes",
		kubernetesVersion, m.base.Redacted())
	for _, program := range programs {
		if err := p.step(program, func() error { return m.download(ctx, program, l.bin(program)) }); err != nil {
			return err
		}
	}
	return nil
}

// download writes a program to a file. The file is replaced only by one that is whole and has the published checksum.
func (m mirror) download(ctx context.Context, program, file string) error {
	want, err := m.checksum(ctx, program, m.stallTimeout)
	if err != nil {
		return err
	}
	partial, err := os.OpenFile(file+".partial", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o755)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(partial.Name()) }()
	digest := sha256.New()
	if err := errors.Join(m.fetch(ctx, program, io.MultiWriter(partial, digest), m.stallTimeout), partial.Close()); err != nil {
		return err
	}
	if got := hex.EncodeToString(digest.Sum(nil)); got != want {
		return fmt.Errorf("%s has the checksum %s, but %s is published", m.url(program).Redacted(), got, want)
	}
	return os.Rename(partial.Name(), file)
}

// leadingChecksum matches a checksum alone, as Kubernetes publishes it, and the output of sha256sum.
var leadingChecksum = regexp.MustCompile(`^[0-9a-f]{64}\b`)

// checksum reads what is published for a program.
func (m mirror) checksum(ctx context.Context, program string, timeout time.Duration) (string, error) {
	name := program + ".sha256"
	var text strings.Builder
	if err := m.fetch(ctx, name, &text, timeout); err != nil {
		return "", err
	}
	sum := leadingChecksum.FindString(text.String())
	if sum == "" {
		return "", fmt.Errorf("%s holds no SHA-256 checksum", m.url(name).Redacted())
	}
	return sum, nil
}

func (m mirror) url(name string) *url.URL { return m.base.JoinPath(releaseFolder, name) }

// fetch copies one file of the release. It gives up when no byte has arrived for the timeout.
func (m mirror) fetch(ctx context.Context, name string, to io.Writer, timeout time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stall := time.AfterFunc(timeout, cancel)
	err := get(ctx, m.url(name), io.MultiWriter(to, onWrite(func() { stall.Reset(timeout) })))
	if stalled := !stall.Stop(); stalled && err != nil {
		err = fmt.Errorf("nothing arrived for %s", timeout)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", m.url(name).Redacted(), err)
	}
	return nil
}

func get(ctx context.Context, from *url.URL, to io.Writer) error {
	client := &http.Client{}
	if from.Scheme == "file" {
		client.Transport = http.NewFileTransport(http.Dir("/"))
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from.String(), nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return errors.Unwrap(err) // It is always a url.Error, and the caller names the URL.
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	_, err = io.Copy(to, response.Body)
	return err
}

// onWrite is a writer that only reports that something was written.
type onWrite func()

func (report onWrite) Write(data []byte) (int, error) {
	report()
	return len(data), nil
}
