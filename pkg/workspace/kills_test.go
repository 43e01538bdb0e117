package workspace

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

var (
	kills = flag.Int("kills", 200, "how many processes to kill")
	seed  = flag.Uint64("seed", 1, "the seed of the random trees and kills; 0 for a new one")

	conflictSuffix = regexp.MustCompile(`\.conflict-[-0-9]+`)
)

type score struct {
	killed, halfDone, lost, followed int
	killedIn                         map[string]int
}

// round is one random project that is copied, edited, promoted into and restored. Each content is written only once and names its
// author, so that the judges can follow it without knowing the algorithm.
type round struct {
	*fixture
	*score
	random     *rand.Rand
	fileSystem string
	alone      bool            // no others edit the project
	written    map[string]bool // all contents
	destroyed  map[string]bool // the contents that others removed from the project
	ofOthers   map[string]bool // the contents that others wrote
	touched    []string        // the paths that others edited
	agentPaths [][]string
	approves   bool // the work goes through a proposal
}

func TestKills_RandomTreesAndEditsOfOthers_NothingHalfDoneLostOrFollowed(t *testing.T) {
	seed := cmp.Or(*seed, rand.Uint64())
	fmt.Printf("to replay: make test-files KILLS=%d SEED=%d\n", *kills, seed)
	f, total := newFixture(t), &score{killedIn: map[string]int{}}
	f.sh(f.outside, "put a/a=secret a/b/c=secret b=secret c/c=secret")
	for i := uint64(0); total.killed < *kills && !t.Failed(); i++ {
		require.NoError(t, cmp.Or(os.RemoveAll(f.volume), os.MkdirAll(f.project, 0o755)))
		r := &round{fixture: f, score: total, random: rand.New(rand.NewPCG(seed, i)), alone: i%4 == 0,
			approves:   i%5 < 2,
			fileSystem: slices.Sorted(maps.Keys(fileSystems))[i%3],
			written:    map[string]bool{"/": true}, destroyed: map[string]bool{}, ofOthers: map[string]bool{}}
		if i%7 == 6 {
			r.playMerge()
		} else {
			r.play()
		}
	}
	for _, phase := range slices.Sorted(maps.Keys(total.killedIn)) {
		fmt.Printf("%6d in %s\n", total.killedIn[phase], phase)
	}
	fmt.Printf("%d killed, %d half done, %d files of others lost, %d links followed\n", total.killed, total.halfDone, total.lost, total.followed)
}

func (r *round) play() {
	for range 12 {
		r.edit(r.project, "first")
	}
	r.prepare()
	original, copied := r.snapshot(r.project), r.snapshot(r.work)
	for range 1 + r.random.IntN(10) {
		r.edit(r.work, "agent")
	}
	work := r.snapshot(r.work)
	promotion := r.deliver(task.Promote{KeepBoth: true})
	r.judgeArrival(copied, work)
	r.judgeUntouched(work, 0o100)
	again := r.run(r.next(task.Promote{Preview: true}))
	r.judge(&r.halfDone, again.Answer.Reason == "" && listed(again) == "", "the next promotion finds %v", again)

	r.promote("undo", r.next(task.Promote{KeepBoth: true, Undo: promotion.ID}))
	r.judgeUntouched(original, 0o7777)
	r.judge(&r.halfDone, maps.Equal(work, r.snapshot(r.work)), "the work directory has changed")
}

// deliver brings the work into the project, directly or through a proposal, and returns the promotion that has done so.
func (r *round) deliver(t task.Promote) task.Promote {
	name := "promote"
	if r.approves {
		if proposal := r.propose(); proposal != "" {
			name, t.Proposal = "approve", proposal
		}
	}
	if t.Merge {
		name += " with merges"
	}
	t = r.next(t)
	r.promote(name, t)
	return t
}

// propose returns the ID of the proposal, or "" if there was nothing to propose.
func (r *round) propose() string {
	t, project := r.next(task.Promote{Propose: testWork, Merge: true}), r.snapshot(r.project)
	for calls := 30; r.attempt(t, calls, func() bool { return true }); calls += 10 {
		r.killedIn["propose"]++
	}
	r.judge(&r.halfDone, maps.Equal(project, r.snapshot(r.project)), "a proposal has changed the project")
	return r.run(t).Answer.ProposedIn
}

// playMerge has the agent and a person edit different lines of the same files, twice. The second merge needs the base
// that the first has saved.
func (r *round) playMerge() {
	r.alone = true
	text := func(agent, person string) string {
		content := "=" + agent + "\na\nb\n" + person
		r.written[content] = true
		return content
	}
	write := func(root, agent, person string) {
		r.sh(root, fmt.Sprintf("for f in x y/x y/z; do put $f'%s'; done", text(agent, person)))
	}
	write(r.project, "agent 0", "person 0")
	r.prepare()
	for i := range 2 {
		agent, person := fmt.Sprint("agent ", i+1), fmt.Sprint("person ", i+1)
		write(r.work, agent, "person 0")
		write(r.project, fmt.Sprint("agent ", i), person)
		merged := text(agent, person)
		r.deliver(task.Promote{Merge: true})
		project := r.snapshot(r.project)
		for _, p := range []string{"x", "y/x", "y/z"} {
			r.judge(&r.halfDone, project[p].content == merged, "%s is %q after a merge", p, project[p].content)
		}
	}
}

func (r *round) judge(count *int, ok bool, format string, args ...any) {
	if r.Helper(); !ok {
		*count++
		r.Errorf("after %d kills, file system %q: %s", r.killed, r.fileSystem, fmt.Sprintf(format, args...))
	}
}

// choosePath has few names to choose from, and others prefer the agent's paths, so that the authors often collide.
func (r *round) choosePath(author string) (names []string) {
	if author == "other" && r.random.IntN(3) > 0 {
		return r.agentPaths[r.random.IntN(len(r.agentPaths))]
	}
	for range []int{1, 2, 2, 2, 3, 3}[r.random.IntN(6)] {
		names = append(names, string(rune('a'+r.random.IntN(3))))
	}
	if author == "agent" {
		r.agentPaths = append(r.agentPaths, names)
	}
	return names
}

// edit makes one random change, and returns the highest path that it changed.
func (r *round) edit(root, author string) (highest string) {
	p, names := "", r.choosePath(author)
	for i, name := range names {
		p = path.Join(p, name)
		if info, err := os.Lstat(root + "/" + p); i < len(names)-1 && (err != nil || !info.IsDir()) {
			require.NoError(r, cmp.Or(os.RemoveAll(root+"/"+p), os.Mkdir(root+"/"+p, []os.FileMode{0o755, 0o700}[r.random.IntN(2)])))
			highest = cmp.Or(highest, p)
		}
	}
	full, text, action := root+"/"+p, fmt.Sprintf("%s-%04d", author, len(r.written)), r.random.IntN(10)
	if info, err := os.Lstat(full); err != nil || !info.Mode().IsRegular() || action < 7 { // Otherwise the file is edited in place.
		require.NoError(r, os.RemoveAll(full))
	}
	switch action {
	case 0, 1:
	case 2:
		require.NoError(r, os.Mkdir(full, 0o755))
	case 3, 4:
		if author != "agent" {
			text = r.outside + strings.Repeat("/", len(r.written))
		}
		require.NoError(r, os.Symlink(text, full))
		r.written["->"+text] = true
	default:
		require.NoError(r, os.WriteFile(full, []byte(text), []os.FileMode{0o644, 0o600, 0o755}[r.random.IntN(3)]))
		r.written["="+text] = true
	}
	return cmp.Or(highest, p)
}

func (r *round) othersEdit() {
	if r.alone || r.random.IntN(2) == 0 {
		return
	}
	before := r.snapshot(r.project)
	r.touched = append(r.touched, r.edit(r.project, "other"))
	after := r.snapshot(r.project)
	for p, it := range before {
		r.destroyed[it.content] = r.destroyed[it.content] || after[p] != it
	}
	for p, it := range after {
		r.ofOthers[it.content] = r.ofOthers[it.content] || before[p] != it && it.content != "/"
	}
}

// attempt runs a task, and kills it at a random one of the next calls that write, from the moment at which armed is true.
func (r *round) attempt(t any, calls int, armed func() bool) (killed bool) {
	outside := r.snapshot(r.outside)
	got, killed := r.trace(t, r.fileSystem, nth(r.random.IntN(calls), func(c *call) bool { return r.killed < *kills && c.writes() && armed() }))
	if killed {
		r.killed++
	}
	r.judge(&r.followed, maps.Equal(outside, r.snapshot(r.outside)), "a file outside was written")
	r.judge(&r.followed, !strings.Contains(r.tree(r.volume), "=secret"), "a file outside was read")
	r.judge(&r.halfDone, got.Answer.Reason == "", "it ended with %v", got)
	return killed
}

func (r *round) prepare() {
	for calls := 50; ; calls += 30 {
		project := r.snapshot(r.project)
		t := copyTask()
		t.KeepBase = true
		killed := r.attempt(t, calls, func() bool { return true })
		work := r.snapshot(r.work)
		whole := maps.EqualFunc(project, work, func(a, b item) bool { return a.content == b.content })
		r.judge(&r.halfDone, whole || killed && len(work) == 0, "the copy of %v is %v", project, work)
		r.judge(&r.lost, maps.Equal(project, r.snapshot(r.project)), "prepare changed the project")
		if !killed {
			return
		}
		if r.killedIn["prepare"]++; !whole {
			r.edit(r.project, "first")
		}
	}
}

func (r *round) promote(name string, t task.Promote) {
	for calls := 20; ; calls += 5 {
		r.othersEdit()
		before, early := r.snapshot(r.project), r.random.IntN(2) == 0
		killed := r.attempt(t, calls, func() bool { return early || r.committed(t.ID) })
		after, phase := r.snapshot(r.project), name+", after the commit point"
		if !r.committed(t.ID) {
			phase = name + ", before the commit point"
			r.judge(&r.halfDone, maps.Equal(before, after), "%s: %v became %v", phase, before, after)
		}
		for p, it := range after {
			r.judge(&r.halfDone, r.written[it.content], "%s: %s holds %q, which nobody wrote", phase, p, it.content)
		}
		for p, it := range before {
			r.judge(&r.lost, !r.ofOthers[it.content] || after[p] == it, "%s: %s was %v, and is %v", phase, p, it, after[p])
		}
		if !killed {
			return
		}
		r.killedIn[phase]++
	}
}

// judgeArrival demands that what the agent has is in the project once, at its path or beside it, and that what it removed is not.
func (r *round) judgeArrival(copied, work snapshot) {
	places := map[string][]string{}
	for p, it := range r.snapshot(r.project) {
		places[it.content] = append(places[it.content], conflictSuffix.ReplaceAllString(p, ""))
	}
	for p, it := range work {
		at := places[it.content]
		r.judge(&r.halfDone, it.content == "/" || r.destroyed[it.content] || slices.Equal(at, []string{p}), "the agent's %s is at %v", p, at)
	}
	for p, it := range copied {
		r.judge(&r.halfDone, it.content == "/" || work[p] == it || places[it.content] == nil, "the old %s is still there", p)
	}
}

// judgeUntouched demands that the project is as wanted, with these bits of the modes, wherever others had no hand in it.
func (r *round) judgeUntouched(wanted snapshot, bits uint32) {
	project := r.snapshot(r.project)
	for _, p := range slices.AppendSeq(slices.Collect(maps.Keys(wanted)), maps.Keys(project)) {
		plain := conflictSuffix.ReplaceAllString(p, "")
		if slices.ContainsFunc(r.touched, func(t string) bool { return strings.HasPrefix(plain, t) || strings.HasPrefix(t, plain) }) {
			continue
		}
		got, want := project[p], wanted[p]
		sameMode := got.mode&bits == want.mode&bits || want.content == "/" && bits == 0o100
		r.judge(&r.halfDone, got.content == want.content && sameMode, "%s is %v, and not %v; others edited %v", p, got, want, r.touched)
	}
}
