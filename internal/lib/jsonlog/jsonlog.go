// Package jsonlog writes the logs that programs read: one JSON object on each line, whatever format klog has.
package jsonlog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"k8s.io/klog/v2"
)

// Log writes whole lines to a writer.
type Log struct {
	mu sync.Mutex
	to io.Writer
}

// New returns a Log that writes to a writer.
func New(to io.Writer) *Log { return &Log{to: to} }

// Write writes an entry. It reports a failure to klog, because what the entry describes has happened all the same.
func (l *Log) Write(entry any) {
	line, err := Marshal(entry)
	if err == nil {
		l.mu.Lock()
		_, err = l.to.Write(append(line, '\n'))
		l.mu.Unlock()
	}
	if err != nil {
		klog.Background().Error(err, "Writing a log entry")
	}
}

// Marshal encodes an entry. It also escapes the invisible characters that JSON allows, because a terminal could take
// them for commands, or reorder the line.
func Marshal(entry any) ([]byte, error) {
	var plain bytes.Buffer
	encoder := json.NewEncoder(&plain)
	encoder.SetEscapeHTML(false) // so that grep finds "a && b"
	if err := encoder.Encode(entry); err != nil {
		return nil, err
	}
	out := make([]byte, 0, plain.Len())
	for _, r := range string(bytes.TrimSpace(plain.Bytes())) {
		if unicode.IsPrint(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	return out, nil
}

// Clip returns at most limit bytes of a text. If that is not all of it, a mark follows.
func Clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	end := limit
	for end > 0 && limit-end < utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return fmt.Sprintf("%s[cut: %d more bytes]", text[:end], len(text)-end)
}
