package workspace

import (
	"context"
	"errors"
	"path"
	"regexp"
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
func (w *stager) checkRepository(ctx context.Context, at string, n *node) error {
	if n.isLeaf() && means(n.name, "HEAD") {
		if err := w.checkHead(ctx, n); err != nil {
			return err
		}
	}
	for below := range upwards(at) {
		state, err := w.headIn(path.Dir(below))
		if err != nil {
			return err
		}
		name := path.Base(below)
		if state == wholeRepository || state == onlyHead && (means(name, "objects") || means(name, "refs") || means(name, "commondir")) {
			return errRepository
		}
	}
	return nil
}

func (w *stager) checkHead(ctx context.Context, n *node) error {
	if n.Kind == kindLink {
		return errRepository
	}
	return w.sourceReader.read(ctx, n, func(chunk []byte, offset int64) error {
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
	kindOf := func(name string) kind {
		n, failed := w.to.find(path.Join(directory, name))
		err = errors.Join(err, ignore(failed, errChanging))
		return n.Kind
	}
	switch head := kindOf("HEAD"); {
	case head != kindFile && head != kindLink:
	case kindOf("commondir") != kindNone, kindOf("objects") != kindNone && kindOf("refs") != kindNone:
		state = wholeRepository
	default:
		state = onlyHead
	}
	if err == nil {
		w.heads[directory] = state
	}
	return state, projectNotWritable(err)
}
