package client

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// BuildContext is where the files of a Dockerfile's COPY come from.
type BuildContext struct {
	Folder string
	// IgnoreFile is used in place of the folder's .dockerignore, if it exists.
	IgnoreFile string
	// Uploading, unless it is nil, is called with the size of an archive that the server does not have yet.
	Uploading func(bytes int64)
}

// UploadContext prepares spec for Build. It has the server check spec.Dockerfile, uploads what that copies and
// .dockerignore does not exclude, and sets spec.Dockerfile.Files.
func (c *Client) UploadContext(ctx context.Context, spec *v1alpha1.BuildStartSpec, from BuildContext) error {
	checked, err := c.startBuild(ctx, *spec, []string{metav1.DryRunAll})
	sources := ptr.Deref(checked.Dockerfile, v1alpha1.DockerfileInfo{}).Sources
	if err != nil || len(sources) == 0 {
		return err
	}
	archive, err := os.CreateTemp("", "sandbox-context-")
	if err != nil {
		return err
	}
	defer func() { _ = errors.Join(archive.Close(), os.Remove(archive.Name())) }()
	if spec.Dockerfile.Files, err = packContext(ctx, archive, from, sources); err != nil {
		return err
	}
	size, err := archive.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	for deadline, delay := c.Clock.Now().Add(c.timeout(ctx)), callBackoff; ; {
		found, err := c.FindUpload(ctx, spec.AgentRuntime, spec.Dockerfile.Files)
		if err == nil && !found.Present {
			if from.Uploading != nil {
				from.Uploading(size)
			}
			err = c.Upload(ctx, spec.AgentRuntime, spec.Dockerfile.Files, io.NewSectionReader(archive, 0, size))
		}
		if err == nil || !IsTransient(err) || c.Clock.Now().After(deadline) || c.wait(ctx, delay.Step()) != nil {
			return err
		}
	}
}

// contextPacker writes the files of a build's context.
type contextPacker struct {
	folder  string
	sources [][]string
	ignored *patternmatcher.PatternMatcher
	archive *tar.Writer
	// hash follows docs/reference/snapshots.md, "The build cache", so that all clients share their builds.
	hash hash.Hash
}

// packContext returns the hash of what it has written.
func packContext(ctx context.Context, to io.Writer, from BuildContext, sources []string) (string, error) {
	if _, err := os.Stat(from.IgnoreFile); err != nil {
		from.IgnoreFile = filepath.Join(from.Folder, ".dockerignore")
	}
	ignored, err := readIgnoreFile(from.IgnoreFile)
	if err != nil {
		return "", fmt.Errorf("reading .dockerignore: %w", err)
	}
	compressed, _ := gzip.NewWriterLevel(&limitedWriter{to: to}, gzip.BestSpeed) // the level is valid
	p := contextPacker{folder: from.Folder, ignored: ignored, archive: tar.NewWriter(compressed), hash: sha256.New()}
	for _, source := range sources {
		p.sources = append(p.sources, snapshotapi.SplitPath(source))
	}
	err = fs.WalkDir(os.DirFS(from.Folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err = errors.Join(err, ctx.Err()); err != nil || name == "." {
			return err
		}
		return p.visit(name, entry)
	})
	if err == nil {
		err = errors.Join(p.archive.Close(), compressed.Close())
	}
	return fmt.Sprintf("%x", p.hash.Sum(nil)), err
}

func readIgnoreFile(name string) (*patternmatcher.PatternMatcher, error) {
	file, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return patternmatcher.New(nil)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	patterns, err := ignorefile.ReadAll(file)
	if err != nil {
		return nil, err
	}
	return patternmatcher.New(patterns)
}

func (p contextPacker) visit(name string, entry fs.DirEntry) error {
	names := snapshotapi.SplitPath(name)
	needed := slices.ContainsFunc(p.sources, func(source []string) bool { return snapshotapi.Matches(source, names) })
	ignored, err := p.ignored.MatchesOrParentMatches(name)
	switch {
	case err != nil:
		return fmt.Errorf("reading .dockerignore: %w", err)
	case needed && !ignored:
		return p.add(name, entry)
	case entry.IsDir() && (!needed || !p.ignored.Exclusions()): // a later pattern may take back a path below it
		return fs.SkipDir
	}
	return nil
}

func (p contextPacker) add(name string, entry fs.DirEntry) error {
	info, err := entry.Info()
	if err != nil {
		return err
	}
	path := filepath.Join(p.folder, filepath.FromSlash(name))
	header := &tar.Header{Name: name, Mode: int64(info.Mode().Perm()), ModTime: info.ModTime()}
	switch info.Mode().Type() {
	case 0:
		header.Typeflag = tar.TypeReg
		header.Size = info.Size()
	case fs.ModeDir:
		header.Typeflag = tar.TypeDir
	case fs.ModeSymlink:
		header.Typeflag = tar.TypeSymlink
		header.Mode = 0o777 // macOS applies the umask to links, and Linux does not
		if header.Linkname, err = os.Readlink(path); err != nil {
			return err
		}
	default:
		return nil // a socket, a pipe or a device
	}
	fmt.Fprintf(p.hash, "%s\x00%c\x00%o\x00%d\x00%s\x00",
		name, header.Typeflag, header.Mode, header.Size, header.Linkname)
	if err := p.archive.WriteHeader(header); err != nil || header.Size == 0 {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if _, err := io.CopyN(io.MultiWriter(p.archive, p.hash), file, header.Size); err != nil {
		return fmt.Errorf("packing %s: %w", path, err)
	}
	return nil
}

// limitedWriter fails as soon as the server would refuse the archive.
type limitedWriter struct {
	to      io.Writer
	written int64
}

func (w *limitedWriter) Write(data []byte) (int, error) {
	w.written += int64(len(data))
	if w.written > snapshotapi.MaxUpload {
		return 0, fmt.Errorf("the files to copy exceed %s, compressed: list those that the build does not need in "+
			".dockerignore", units.FormatSize(snapshotapi.MaxUpload))
	}
	return w.to.Write(data)
}
