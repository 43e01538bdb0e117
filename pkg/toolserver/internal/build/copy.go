package build

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// copier carries out one COPY or ADD, by Docker's rules: a folder's content is copied, and not the folder itself.
type copier struct {
	destination string
	// intoFolder is true if a source that is a file keeps its name.
	intoFolder bool
	// copiesLinks is false if a source may not be a symbolic link, because Docker would follow it.
	copiesLinks bool
	// owner is nil if the files belong to this process.
	owner *users.User
	// mode is nil if the files keep their own.
	mode *uint32
	// unpacks is true if a source that is a tar archive is unpacked.
	unpacks   bool
	fromStage bool
	// keepsMetadata is true for the entries of a stage or of an unpacked archive. They keep their attributes, and if the
	// sandbox hasUsers, their owners.
	keepsMetadata, hasUsers bool
	hasUnmappedOwners       bool

	// written maps names in the archive to paths, for hard links.
	written map[string]string
	// folders get their modes last, since they may be read-only.
	folders []folder
}

type folder struct {
	path   string
	header *tar.Header
}

func (s *steps) copy(step snapshotapi.Step, current *process.Runner) error {
	c, err := s.newCopier(step, current)
	if err != nil {
		return err
	}
	sources := step.Args[:len(step.Args)-1]
	if snapshotapi.StageFilesOf(step) == "" {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: sources[0], Mode: 0o644, ModTime: time.Now()}
		return current.Files.WithWritableFolders(c.write(c.targetOf(sources[0]), header, strings.NewReader(step.Content)))
	}
	files := s.uploads[snapshotapi.StageFilesOf(step)]
	if files == nil {
		return errors.New("its files have not arrived")
	}
	for _, source := range sources {
		if err := c.copySource(files, source); err != nil {
			return current.Files.WithWritableFolders(err)
		}
	}
	err = c.finishFolders()
	if c.hasUnmappedOwners {
		s.log.addOutput("Files whose owners are beyond this pod's user IDs now belong to nobody. " +
			"The kubelet's userNamespaces.idsPerPod provides more IDs.")
	}
	return err
}

func (c *copier) finishFolders() error {
	for _, made := range slices.Backward(c.folders) {
		if err := c.setMetadata(made.path, made.header); err != nil {
			return err
		}
	}
	return nil
}

func (s *steps) newCopier(step snapshotapi.Step, current *process.Runner) (*copier, error) {
	given := step.Args[len(step.Args)-1]
	c := &copier{
		destination: absolute(current.Files.Workdir, given), copiesLinks: s.recipe.E2B, written: map[string]string{},
		unpacks: step.Instruction == "ADD", fromStage: step.Stage != 0, keepsMetadata: step.Stage != 0,
		hasUsers: s.base.Users != nil,
	}
	info, err := os.Stat(c.destination)
	c.intoFolder = err == nil && info.IsDir() || len(step.Args) > 2 || strings.HasSuffix(given, "/") || path.Base(given) == "."
	if s.recipe.E2B {
		c.owner = current.Files.User
	}
	if step.User != "" {
		owner, err := s.runnerOf(withGroup(step.User))
		if err != nil {
			return nil, err
		}
		c.owner = owner.Files.User
	}
	if step.Mode != "" {
		mode, err := strconv.ParseUint(step.Mode, 8, 12)
		if err != nil {
			return nil, fmt.Errorf("the mode %.20q is not valid: give an octal number such as 0755", step.Mode)
		}
		c.mode = new(uint32(mode))
	}
	return c, nil
}

// withGroup gives a numeric owner the group of the same number, as Docker does.
func withGroup(owner string) string {
	if _, err := strconv.ParseUint(owner, 10, 32); err == nil {
		return owner + ":" + owner
	}
	return owner
}

func absolute(folder, name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(folder, name)
}

// targetOf returns the path for a source that is no folder.
func (c *copier) targetOf(name string) string {
	if c.intoFolder {
		return path.Join(c.destination, path.Base(name))
	}
	return c.destination
}

// copySource copies all that a pattern matches. Only one with a wildcard may match nothing.
func (c *copier) copySource(files *upload, source string) error {
	entries, err := openArchive(files.Section(0, files.size))
	if err != nil {
		return fmt.Errorf("its files cannot be decompressed: %w", err)
	}
	pattern := snapshotapi.SplitPath(source)
	var missing error
	switch {
	case c.unpacks && strings.Contains(source, "://"):
		return fmt.Errorf("ADD cannot download %.200q: use RUN", source)
	case len(pattern) == 0 || strings.ContainsAny(source, "*?["):
	case c.fromStage:
		missing = fmt.Errorf("there is no %.200q in that stage or image: check the path, which starts at /", source)
	default:
		missing = fmt.Errorf("there is no %.200q among its files: check the path, and .dockerignore", source)
	}
	if c.fromStage {
		pattern = slices.Insert(pattern, 0, exportFolder(source))
		if err := skipToExport(entries, source); err != nil {
			return err
		}
	}
	for {
		header, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return missing
		case err != nil:
			return fmt.Errorf("its files are not a valid tar archive: %w", err)
		}
		names := snapshotapi.SplitPath(header.Name)
		isAbove := len(names) < len(pattern)
		if isAbove && header.Typeflag == tar.TypeSymlink && slices.Equal(names, pattern[:len(names)]) {
			return linkError(header)
		}
		if isAbove || !snapshotapi.Matches(pattern, names) || header.Typeflag == tar.TypeXGlobalHeader {
			continue
		}
		missing = nil
		if err := c.copyEntry(header, names[len(pattern):], entries); err != nil {
			return err
		}
	}
}

// copyEntry copies an entry that is this far below a source.
func (c *copier) copyEntry(header *tar.Header, below []string, content io.Reader) error {
	switch {
	case len(below) > 0:
		return c.write(path.Join(c.destination, path.Join(below...)), header, content)
	case header.Typeflag == tar.TypeDir:
		return makeFolders(c.destination, c.owner)
	case header.Typeflag == tar.TypeSymlink && !c.copiesLinks:
		return linkError(header)
	case header.Typeflag == tar.TypeReg && c.unpacks:
		return c.unpackOrCopy(header, content)
	}
	return c.write(c.targetOf(header.Name), header, content)
}

func linkError(header *tar.Header) error {
	return fmt.Errorf("the source %.200q is a symbolic link: name its target instead", header.Name)
}
