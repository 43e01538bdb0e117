package workspace

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// longestPause bounds the growing pause before an object is worked for again.
const longestPause = time.Minute

type attemptKey struct {
	command string
	object  types.UID
}

// attempt is how the pods of one command have fared for one object.
type attempt struct {
	// setbacks is how many in a row were refused or did not finish.
	setbacks int
	// deaths has those that gave no answer. It is a set, because the same pod is seen again after a write that failed.
	deaths    sets.Set[types.UID]
	notBefore time.Time
}

// setBack puts the next pod for these objects off, so that one which cannot be served holds up no other.
func (p *pass) setBack(command string, objects ...types.UID) {
	for _, object := range objects {
		key := attemptKey{command, object}
		last := p.attempts[key]
		pause := min(time.Second<<min(last.setbacks, 6), longestPause)
		p.attempts[key] = attempt{last.setbacks + 1, last.deaths, p.files.Now.Add(pause)}
		p.requeueIn(pause)
	}
}

// paused says whether an object must still wait for its next pod of a command.
func (p *pass) paused(command string, object types.UID) bool {
	left := p.attempts[attemptKey{command, object}].notBefore.Sub(p.files.Now)
	p.requeueIn(left)
	return left > 0
}

// forgetAttempts forgets the objects that no longer exist.
func (p *pass) forgetAttempts() {
	if len(p.attempts) == 0 {
		return
	}
	exist := sets.New(slices.Concat(uidsOf(p.files.Sandboxes), uidsOf(p.files.Records), uidsOf(p.files.Versions))...)
	maps.DeleteFunc(p.attempts, func(key attemptKey, _ attempt) bool { return !exist.Has(key.object) })
}

func uidsOf[T metav1.Object](objects []T) []types.UID {
	uids := make([]types.UID, len(objects))
	for i, object := range objects {
		uids[i] = object.GetUID()
	}
	return uids
}

// batch gathers the paths of one pod's task.
type batch struct {
	content string
	paths   []string
	owners  []types.UID
	size    int
}

// A task is one argument of a process, which may have 128 KiB, and its answer has room for this many indexes.
const maxBatchSize, maxBatch = 60 << 10, 500

// add adds a directory if there is room for it, and it is of the same content as the others.
func (b *batch) add(d workspacerules.Directory) {
	encoded, _ := json.Marshal(d.Path) // a text can always be encoded
	if len(b.paths) == 0 || d.Content == b.content && len(b.paths) < maxBatch && b.size+len(encoded) <= maxBatchSize {
		b.content, b.paths, b.owners, b.size = d.Content, append(b.paths, d.Path), append(b.owners, d.Owner.GetUID()), b.size+len(encoded)
	}
}
