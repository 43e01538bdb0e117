package workspace

import (
	"context"
	"errors"
	"path"
	"regexp"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// Git takes any directory for a repository that has a valid HEAD, and either objects and refs or a file commondir. It then obeys the config and
// hooks there, as it does in .git. The parts could arrive in several promotions, so a valid HEAD is never promoted, whatever lies beside it.
// Where the project has a HEAD already, the other parts are not promoted, and nothing at all if it has the whole repository.

var errRepository = errors.New("it would create or change a git repository, whose config and hooks would run as whoever uses git there next: " +
	"push commits instead")

var validHead = regexp.MustCompile(`^(ref:|[0-9a-fA-F]{40})`)

// headState is what a directory of the project has of a repository.
type headState int

const (
	noHead headState = iota
	onlyHead
	wholeRepository
)

// checkRepository fails with errRepository if a change of the path to n would create or change a repository.
func (w *stager) checkRepository(ctx context.Context, at string, n *dirfd.Node) error {
	if n.IsLeaf() && relpath.Means(n.Name, "HEAD") {
		if err := w.checkHead(ctx, n); err != nil {
			return err
		}
	}
	for below := range relpath.Upwards(at) {
		state, err := w.headIn(path.Dir(below))
		if err != nil {
			return err
		}
		name := path.Base(below)
		if state == wholeRepository || state == onlyHead && (relpath.Means(name, "objects") || relpath.Means(name, "refs") || relpath.Means(name, "commondir")) {
			return errRepository
		}
	}
	return nil
}

func (w *stager) checkHead(ctx context.Context, n *dirfd.Node) error {
	if n.Kind == dirfd.KindLink {
		return errRepository
	}
	return w.sourceReader.Read(ctx, n, func(chunk []byte, offset int64) error {
		if offset == 0 && validHead.Match(chunk) {
			return errRepository
		}
		return nil
	})
}

// headIn looks at a directory of the project, once.
func (w *stager) headIn(directory string) (state headState, err error) {
	if state, known := w.heads[directory]; known {
		return state, nil
	}
	kindOf := func(name string) dirfd.Kind {
		n, failed := w.to.Find(path.Join(directory, name))
		err = errors.Join(err, faults.Ignore(failed, dirfd.ErrChanging))
		return n.Kind
	}
	switch head := kindOf("HEAD"); {
	case head != dirfd.KindFile && head != dirfd.KindLink:
	case kindOf("commondir") != dirfd.KindNone, kindOf("objects") != dirfd.KindNone && kindOf("refs") != dirfd.KindNone:
		state = wholeRepository
	default:
		state = onlyHead
	}
	if err == nil {
		w.heads[directory] = state
	}
	return state, projectNotWritable(err)
}
