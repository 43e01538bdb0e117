package process

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
)

const (
	// MaxRunning is how many processes of the table may run at once.
	MaxRunning = 64
	// MaxAwaited is how many more may run if their Description has Awaited.
	MaxAwaited = 256
	// MaxFinished is how many that have ended are always remembered.
	MaxFinished = 32
	// forgetBatch is how many are forgotten at once. That needs a look at /proc, which is too slow for each command.
	forgetBatch = 16
	// maxLingering is how many more are remembered because their descendants still run.
	maxLingering = 64
)

var (
	// ErrNotFound means that a process does not exist, or has ended where it would have to run.
	ErrNotFound = errors.New("no such process")
	// ErrTooMany means that MaxRunning processes run.
	ErrTooMany = fmt.Errorf("%d processes are running in this sandbox, which is the limit: kill one, or wait for one to end", MaxRunning)

	errTooManyAwaited = tooManyError(fmt.Sprintf(
		"%d commands are running in this sandbox, which is the limit: kill one, or wait for one to end", MaxAwaited))
)

// tooManyError is an ErrTooMany with another message.
type tooManyError string

func (e tooManyError) Error() string { return string(e) }

func (tooManyError) Unwrap() error { return ErrTooMany }

// Description is a command as a caller gave it.
type Description struct {
	Program string
	Args    []string
	Env     map[string]string
	Dir     string
	Tag     string
	// Awaited is for a caller that also starts its foreground commands as jobs, and does not say which those are.
	Awaited bool
	// LargeBuffer asks for a large buffer. Only one job of a table gets it, so that all buffers fit into memory.
	LargeBuffer bool
}

// Job is a process that outlives the request that started it.
type Job struct {
	*Process
	Asked Description
	// User is nil in a sandbox that has only one.
	User *syscall.Credential

	output    *output
	collected atomic.Bool // somebody has been told its exit code
	done      chan struct{}
	exit      Exit // set when done is closed

	// lingers is true if the job had ended and had descendants when the table last looked. The table's lock guards it.
	lingers bool
}

// Attach returns a reader that begins at an offset, or at Unread.
func (j *Job) Attach(offset int64) *Reader { return j.output.attach(offset) }

// Tail returns the last bytes of the output, which stay unread.
func (j *Job) Tail(size int) []byte {
	j.output.mu.Lock()
	defer j.output.mu.Unlock()
	var last []byte
	for _, chunk := range j.output.chunks {
		last = append(last, chunk.Data...)
		last = last[max(len(last)-size, 0):]
	}
	return last
}

// Running reports whether the process runs, or has output that is not in the buffer yet.
func (j *Job) Running() bool {
	select {
	case <-j.done:
		return false
	default:
		return true
	}
}

// Exit waits for the end of the process. From then on it is among the first to be forgotten.
func (j *Job) Exit() Exit {
	<-j.done
	j.collected.Store(true)
	return j.exit
}

// Table has the jobs of a sandbox.
type Table struct {
	Runner *Runner

	mu  sync.Mutex
	all []*Job // oldest first
}

// Start starts a job, whose output goes to a buffer. The reader is attached before any output can be dropped, and must
// be closed.
func (t *Table) Start(spec Spec, asked Description) (*Job, *Reader, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	output, err := t.admit(asked)
	if err != nil {
		return nil, nil, err
	}
	spec.Output = output.write
	p, err := t.Runner.Start(spec)
	if err != nil {
		return nil, nil, err
	}
	job := &Job{Process: p, Asked: asked.abridged(), output: output, done: make(chan struct{})}
	job.User = spec.Cmd.SysProcAttr.Credential
	t.add(job)
	reader := job.Attach(0)
	go func() {
		job.exit = p.Wait(context.Background())
		close(job.done)
		output.close()
	}()
	return job, reader, nil
}

// admit returns the buffer for a new job. Beyond MaxRunning it is small, so that all buffers fit into memory.
func (t *Table) admit(asked Description) (*output, error) {
	alike := slices.DeleteFunc(t.running(), func(job *Job) bool { return job.Asked.Awaited != asked.Awaited })
	hasLarge := slices.ContainsFunc(t.all, func(job *Job) bool { return job.Asked.LargeBuffer })
	switch {
	case len(alike) < MaxRunning && asked.LargeBuffer && !hasLarge:
		return newOutput(largeBufferSize), nil
	case len(alike) < MaxRunning:
		return newOutput(BufferSize), nil
	case !asked.Awaited:
		return nil, ErrTooMany
	case len(alike) < MaxAwaited:
		return newOutput(smallBufferSize), nil
	}
	return nil, errTooManyAwaited
}

func (t *Table) running() []*Job {
	return slices.DeleteFunc(slices.Clone(t.all), func(p *Job) bool { return !p.Running() })
}

// add lists a new job. An earlier one with the same PID stays only for the sake of its descendants: its tag still finds
// it, and so does its PID once the new job is forgotten.
func (t *Table) add(job *Job) {
	t.all = slices.DeleteFunc(t.all, func(earlier *Job) bool {
		return earlier.PID == job.PID && !earlier.HasDescendants()
	})
	t.all = append(t.all, job)
	t.forget()
}

// forget keeps MaxFinished jobs that have ended, beside the newest maxLingering whose descendants run. Jobs whose exit
// code somebody has got go first, so that a series of short commands does not cost a job its result.
func (t *Table) forget() {
	ended := t.ended()
	if len(expendable(ended)) < MaxFinished+forgetBatch {
		return
	}
	checkDescendants(ended)
	for jobs := expendable(ended); len(jobs) > MaxFinished; {
		i := max(0, slices.IndexFunc(jobs, func(job *Job) bool { return job.collected.Load() }))
		t.all = slices.DeleteFunc(t.all, func(job *Job) bool { return job == jobs[i] })
		jobs = slices.Delete(jobs, i, i+1)
	}
}

func (t *Table) ended() []*Job { return slices.DeleteFunc(slices.Clone(t.all), (*Job).Running) }

// expendable returns the jobs that are not remembered for the sake of their descendants.
func expendable(ended []*Job) []*Job {
	kept := lingering(ended)
	kept = kept[max(0, len(kept)-maxLingering):]
	return slices.DeleteFunc(slices.Clone(ended), func(job *Job) bool { return slices.Contains(kept, job) })
}

func checkDescendants(ended []*Job) {
	live := liveMarks()
	for _, job := range ended {
		job.lingers = live[job.mark]
	}
}

func lingering(jobs []*Job) []*Job {
	return slices.DeleteFunc(slices.Clone(jobs), func(job *Job) bool { return !job.lingers })
}

// Lingering returns the jobs that have ended while their descendants run, oldest first. It leaves out a job whose PID
// now means another.
func (t *Table) Lingering() []*Job {
	t.mu.Lock()
	defer t.mu.Unlock()
	checkDescendants(t.ended())
	byPID := map[int]*Job{}
	for _, job := range t.all {
		byPID[job.PID] = job
	}
	return slices.DeleteFunc(lingering(t.all), func(job *Job) bool { return byPID[job.PID] != job })
}

// Running returns the processes that have not ended, oldest first.
func (t *Table) Running() []*Job {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.running()
}

// Find returns a process that runs or is remembered.
func (t *Table) Find(pid int) (*Job, error) {
	if p := t.newest(func(p *Job) bool { return p.PID == pid }); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%w: %d was not started in the background, is older than the last %d finished processes, "+
		"or was lost when the sandbox restarted or was suspended",
		ErrNotFound, pid, MaxFinished)
}

// FindTag returns the newest process with a tag.
func (t *Table) FindTag(tag string) (*Job, error) {
	if p := t.newest(func(p *Job) bool { return p.Asked.Tag == tag }); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%w: none has the tag %.100q", ErrNotFound, tag)
}

func (t *Table) newest(matches func(*Job) bool) *Job {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range slices.Backward(t.all) {
		if matches(p) {
			return p
		}
	}
	return nil
}
