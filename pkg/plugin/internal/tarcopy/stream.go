package tarcopy

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	maxMessageBytes = 16 << 20
	// maxStalls is how many attempts in a row may bring no data, however many retries are allowed.
	maxStalls = 10
)

var (
	// harmless matches what GNU's and busybox's tar say about a file that has vanished, or has been written to.
	harmless = regexp.MustCompile(`: (File removed before we read it|file changed as we read it|socket ignored|` +
		`No such file or directory|Not a directory|Exiting with failure status due to previous errors|` +
		`error exit delayed from previous errors)$`)
	// padded matches what GNU tar says when it fills a file up with zeros. The tar of busybox stops instead.
	padded = regexp.MustCompile(`^tar: (.*): (File shrank by|Read error at byte) \d`)

	errChanged = errors.New("the files changed before the copy was resumed: copy again")

	errTooManyMessages = errors.New("tar has printed too many messages")
)

// stream is the output of a tar in the container. It is read only up to the mark that ends an archive, so it treats the
// end of the output as a break.
type stream struct {
	ctx     context.Context
	copier  Copier
	command []string

	output *io.PipeReader
	ended  chan struct{}
	// err and stderr belong to the current command, and may be read once it has ended.
	err    error
	stderr messages

	received, resumedAt int64
	checksum            hash.Hash
	retries, stalls     int
}

// messages holds what a command has printed to stderr. Too much of it ends the command.
type messages struct{ text []byte }

func (m *messages) Write(data []byte) (int, error) {
	if len(m.text)+len(data) > maxMessageBytes {
		return 0, errTooManyMessages
	}
	m.text = append(m.text, data...)
	return len(data), nil
}

func (m *messages) String() string { return string(m.text) }

func openStream(ctx context.Context, copier Copier, command []string) *stream {
	s := &stream{ctx: ctx, copier: copier, command: command, checksum: sha256.New()}
	s.start(command)
	return s
}

func (s *stream) start(command []string) {
	reader, writer := io.Pipe()
	s.output = reader
	s.ended = make(chan struct{})
	s.stderr = messages{}
	go func() {
		defer close(s.ended)
		s.err = s.copier.Exec(command, nil, writer, io.MultiWriter(&s.stderr, s.copier.Warnings))
		_ = writer.Close()
	}()
}

func (s *stream) close() {
	_ = s.output.Close()
	<-s.ended
}

// pipedTo returns the command that sends the archive through a filter.
func (s *stream) pipedTo(filter string) []string {
	return slices.Concat([]string{"sh", "-c", `"$@" | ` + filter, "sh"}, s.command)
}

func (s *stream) Read(data []byte) (int, error) {
	for {
		n, err := s.output.Read(data)
		s.received += int64(n)
		s.checksum.Write(data[:n])
		if err == nil {
			return n, nil
		}
		<-s.ended
		if err := s.resume(); err != nil {
			return 0, err
		}
	}
}

func (s *stream) resume() error {
	_, exited := errors.AsType[*exec.ExitError](s.err)
	switch {
	case s.err != nil && !exited: // kubectl did not run
		return s.err
	case s.ctx.Err() != nil:
		return s.ctx.Err()
	case strings.Contains(s.stderr.String(), "tar: short read"):
		return errors.New("a file became shorter while it was read: copy again")
	case s.received == 0, strings.Contains(s.stderr.String(), "command terminated with exit code"):
		return errors.New("tar failed in the sandbox: check the path, and that the image has tar")
	case s.err == nil && s.received == s.resumedAt: // the archive is now shorter than what has arrived
		return errChanged
	case s.stalls == maxStalls:
		return fmt.Errorf("the copy could not be resumed after %d bytes: check that the sandbox runs", s.received)
	case s.retries == s.copier.Retries:
		return fmt.Errorf("the archive ended after %d bytes: if the connection broke, raise --retries", s.received)
	}
	s.retries++
	s.stalls++
	if s.received > s.resumedAt {
		s.stalls = 0
	}
	s.resumedAt = s.received
	fmt.Fprintf(s.copier.Warnings, "Resuming the copy after %d bytes\n", s.received)
	s.start(s.pipedTo(fmt.Sprint("tail -c+", s.received+1)))
	return nil
}

// finish waits for tar, after the whole archive has been read.
func (s *stream) finish() (outcome, error) {
	_, _ = io.Copy(s.checksum, s.output) // tar pads an archive
	<-s.ended
	if s.retries == 0 {
		return outcomeOf(s.stderr.String(), s.err), nil
	}
	// The parts come from several runs of tar, and fit together only if the files have stayed the same.
	s.start(s.pipedTo("sha256sum"))
	sum, _ := io.ReadAll(io.LimitReader(s.output, 1<<10))
	s.close()
	if s.err != nil {
		return outcome{}, errors.New("the resumed copy could not be checked with sha256sum: copy again")
	}
	if !strings.HasPrefix(string(sum), fmt.Sprintf("%x", s.checksum.Sum(nil))) {
		return outcome{}, errChanged
	}
	return outcomeOf(s.stderr.String(), nil), nil
}

// outcome is what tar has said about an archive that is complete.
type outcome struct {
	// padded has the names of the files whose content is not real.
	padded []string
	// changed means that files have vanished or were written to, and failed that something else went wrong.
	changed, failed bool
}

// outcomeOf goes by tar's words. Its exit code is the same for a file that has vanished as for one that was padded.
func outcomeOf(stderr string, exit error) outcome {
	var o outcome
	for line := range strings.SplitSeq(stderr, "\n") {
		switch match := padded.FindStringSubmatch(line); {
		case match != nil:
			o.padded = append(o.padded, path.Clean(unescape(match[1])))
		case !strings.HasPrefix(line, "tar: "): // from kubectl
		case harmless.MatchString(line):
			o.changed = true
		default:
			o.failed = true
		}
	}
	o.failed = o.failed || exit != nil && !o.changed
	return o
}

// unescape returns the name that GNU tar has printed with the escapes of C.
func unescape(printed string) string {
	quoted := strings.NewReplacer(`\\`, `\\`, `\:`, `:`, `"`, `\"`).Replace(printed)
	if name, err := strconv.Unquote(`"` + quoted + `"`); err == nil {
		return name
	}
	return printed
}

func (o outcome) report(warnings io.Writer) error {
	switch {
	case len(o.padded) > 0:
		return fmt.Errorf("%q could not be read to the end, and only the other files were copied: copy again", o.padded)
	case o.failed:
		return errors.New("tar reported errors, so some files may be missing")
	case o.changed:
		fmt.Fprintln(warnings, "Warning: the files above vanished or changed during the copy. All others were copied.")
	}
	return nil
}
