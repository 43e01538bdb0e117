package build

import (
	"archive/tar"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// exports returns the sources that later stages copy from this one; nil if none does. Their variables are evaluated
// with this stage's image, because those stages have not started yet. A COPY notices if that has made a difference.
func (s *steps) exports() []string {
	if !s.stage.Copied {
		return nil
	}
	sources := []string{}
	for _, later := range s.later {
		replay := &steps{recipe: s.recipe, image: s.image}
		for _, step := range withInheritedSteps(later) {
			switch step, err := replay.evaluate(step, s.base); {
			case err != nil || len(step.Args) < 2: // that stage reports it
			case (step.Instruction == "ENV" || step.Instruction == "ARG") && len(step.Args)%2 == 0:
				if replay.setVariables(step) != nil {
					replay.env = nil
				}
			case step.Instruction == "COPY" && step.Stage == s.stage.Number:
				sources = append(sources, step.Args[:len(step.Args)-1]...)
			}
		}
	}
	slices.Sort(sources)
	return slices.Compact(sources)
}

func withInheritedSteps(stage *snapshotapi.Stage) []snapshotapi.Step {
	if stage == nil {
		return nil
	}
	return append(withInheritedSteps(stage.Parent), stage.Steps...)
}

// exportFolder returns the folder for a source in the archive of a stage. Each source has its own, because a link is
// followed if it is a source, and copied if it is below one.
func exportFolder(source string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(source))) }

// Export writes the files that later stages copy from this one, as a compressed tar archive. It writes nothing and
// returns false in any other sandbox.
func (b *Builder) Export(out io.Writer) (isStage bool, _ error) {
	b.mu.Lock()
	sources := b.exports
	b.mu.Unlock()
	if sources == nil {
		return false, nil
	}
	compressed, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return true, err
	}
	entries := tar.NewWriter(compressed)
	for _, source := range sources {
		if err := b.exportSource(entries, source); err != nil {
			return true, fmt.Errorf("a later stage copies %.200q: %w", source, err)
		}
	}
	return true, errors.Join(entries.Close(), compressed.Close())
}

func (b *Builder) exportSource(entries *tar.Writer, source string) error {
	folder := exportFolder(source)
	if err := entries.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: folder}); err != nil {
		return err
	}
	matches := []string{path.Clean("/" + source)}
	if _, err := os.Stat(matches[0]); err != nil {
		matches, _ = filepath.Glob(matches[0]) // a pattern that is not valid matches nothing
	}
	for _, match := range matches {
		if err := b.Tree.Export(entries, match, path.Join(folder, match)); err != nil {
			return err
		}
	}
	return nil
}

// skipToExport advances the archive of a stage to the folder for a source.
func skipToExport(entries *tar.Reader, source string) error {
	for folder := exportFolder(source); ; {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("the source %.200q depends on a variable of this stage's image or user: set that with "+
				"ENV or ARG, or write the path out", source)
		}
		if err != nil || header.Name == folder {
			return err
		}
	}
}
