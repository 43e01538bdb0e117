package toolserver

import (
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

const (
	// maxContent is how much of a stream or a file one result holds.
	maxContent = 1 << 20
	// maxEncoded is what that may become in JSON. A zero byte takes six there, and a result holds everything twice, so it could
	// otherwise exceed the 16 MiB that clients accept.
	maxEncoded = maxContent * 3 / 2
	// maxPipeSize is the most that a pipe of an unprivileged process holds.
	maxPipeSize = 1 << 20
)

// output takes one stream of a command. It sends all of it on as text, and keeps the end.
type output struct {
	stream  string
	send    func(stream, text string)
	partial string // the first bytes of a character whose others are still to come
	tail    []byte
	written int
}

// collect reads the pipe until its end or its deadline. What a background child writes later is discarded: a closed pipe would kill
// that child, and a full one would stop it.
func (o *output) collect(pipe *os.File) {
	if _, err := io.Copy(o, pipe); err != nil {
		_, _ = o.Write(buffered(pipe)) // With a slow client, the command's own last output is still there.
	}
	o.add(o.partial)
	go func() {
		_ = pipe.SetReadDeadline(time.Time{})
		_, _ = io.Copy(io.Discard, pipe)
		_ = pipe.Close()
	}()
}

// buffered reads what is in the pipe now, without waiting for more.
func buffered(pipe *os.File) []byte {
	data, n := make([]byte, maxPipeSize), 0
	if raw, err := pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n, _ = syscall.Read(int(fd), data) })
	}
	return data[:max(n, 0)]
}

// Write never fails.
func (o *output) Write(data []byte) (int, error) {
	text := o.partial + string(data)
	end := max(0, len(text)-utf8.UTFMax)
	for utf8.FullRuneInString(text[end:]) {
		end++
	}
	o.partial = text[end:]
	o.add(text[:end])
	return len(data), nil
}

func (o *output) add(text string) {
	if text == "" {
		return
	}
	text = strings.ToValidUTF8(text, string(utf8.RuneError))
	o.send(o.stream, text)
	o.written += len(text)
	o.tail = append(o.tail, text...)
	o.tail = o.tail[max(0, len(o.tail)-maxContent):]
}

// text is as much of the stream's end as a result may hold, in whole characters.
func (o *output) text() string {
	text := strings.ToValidUTF8(string(o.tail), "")
	for excess := encodedSize(text) - maxEncoded; excess > 0; {
		_, n := utf8.DecodeRuneInString(text)
		excess -= encodedSize(text[:n])
		text = text[n:]
	}
	return text
}

// encodedSize is how many bytes text takes in JSON at most.
func encodedSize(text string) (size int) {
	for _, r := range text {
		switch {
		case strings.ContainsRune("\n\r\t\"\\", r):
			size += len(`\n`)
		case r < ' ' || strings.ContainsRune("<>&\u2028\u2029\ufffd", r):
			size += len(`\u0000`)
		default:
			size += utf8.RuneLen(r)
		}
	}
	return size
}

// progress gives the function that sends output to a caller who gave a progress token. The progress is the bytes sent so far.
func progress(ctx context.Context, req *mcp.CallToolRequest) func(stream, text string) {
	token := req.Params.GetProgressToken()
	if token == nil {
		return func(string, string) {}
	}
	var inOrder sync.Mutex
	var sent float64
	return func(stream, text string) {
		inOrder.Lock()
		defer inOrder.Unlock()
		sent += float64(len(text))
		// It fails only if the caller has gone, which cancels the call.
		_ = req.Session.NotifyProgress(ctx, &mcp.ProgressNotificationParams{ProgressToken: token, Progress: sent, Message: text, Meta: mcp.Meta{"stream": stream}})
	}
}
