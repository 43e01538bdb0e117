package terminal

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
)

// Input shares standard input between a program in a sandbox and the plugin's questions. A read cannot be cancelled,
// so with two readers the earlier one would swallow an answer.
type Input struct {
	// Chunks starts reading, and returns a channel that is closed at the end of the input.
	Chunks func() <-chan []byte
	// Err is the error that has ended the input, if any. It is set before the channel is closed.
	Err error
}

// NewInput returns an Input that has not read anything yet.
func NewInput(from io.Reader) *Input {
	in := &Input{}
	in.Chunks = sync.OnceValue(func() <-chan []byte {
		chunks := make(chunkWriter, 32)
		go func() {
			defer close(chunks)
			_, in.Err = io.Copy(chunks, struct{ io.Reader }{from}) // in chunks of at most 32 KiB
		}()
		return chunks
	})
	return in
}

type chunkWriter chan []byte

func (w chunkWriter) Write(data []byte) (int, error) {
	w <- slices.Clone(data)
	return len(data), nil
}

// Buffered returns what has been read and not yet received, without waiting.
func (in *Input) Buffered() (data []byte) {
	for range len(in.Chunks()) {
		data = append(data, <-in.Chunks()...)
	}
	return data
}

// Ask repeats a question until the user gives one of the answers, or its first letter. What was typed before the
// question does not count.
func (in *Input) Ask(ctx context.Context, out io.Writer, question string, answers ...string) (string, error) {
	for {
		in.Buffered()
		fmt.Fprintf(out, "%s [%s] ", question, strings.Join(answers, "/"))
		select {
		case <-ctx.Done():
			fmt.Fprintln(out)
			return "", ctx.Err()
		case line, open := <-in.Chunks():
			if !open {
				fmt.Fprintln(out)
				return "", fmt.Errorf("the question was not answered: %w", io.EOF)
			}
			typed := strings.ToLower(strings.TrimSpace(string(line)))
			i := slices.IndexFunc(answers, func(answer string) bool { return typed == answer || typed == answer[:1] })
			if i >= 0 {
				return answers[i], nil
			}
		}
	}
}
