package redact

import (
	"bytes"
	"io"
)

const (
	bufferSize = 32 << 10
	// mask replaces each byte of a secret, so that a response keeps its length and the offsets of its ranges.
	mask = '*'
	// tokenBytes are what most secrets consist of, also once they are escaped.
	tokenBytes = `ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/=%\`
)

// stream masks secrets in what it reads. It passes each read on at once, except for an unfinished word at its end.
//
// It must hold back every such word, and not only one with which a secret begins. Otherwise a sandbox could upload
// guesses, download them, and learn the secret byte by byte from the sizes of the chunks.
type stream struct {
	from              io.Reader
	secrets           [][]byte
	shortest, longest int
	// inWord is true for the bytes that secrets may consist of.
	inWord [256]bool

	buffer []byte
	// ready is the masked part of the buffer that has not been read yet.
	ready []byte
	// held is the unfinished word, as it came. Its first covered bytes are the end of a secret.
	held    []byte
	covered int
	err     error
}

func newStream(from io.Reader, secrets []string) *stream {
	s := &stream{from: from, shortest: len(secrets[0])}
	for _, b := range []byte(tokenBytes) {
		s.inWord[b] = true
	}
	for _, secret := range secrets {
		s.secrets = append(s.secrets, []byte(secret))
		s.shortest = min(s.shortest, len(secret))
		s.longest = max(s.longest, len(secret))
		for _, b := range []byte(secret) {
			s.inWord[b] = true
		}
	}
	return s
}

// Read works in place if the caller's buffer is large enough, which saves a copy of every download.
func (s *stream) Read(into []byte) (int, error) {
	for len(s.ready) == 0 && s.err == nil {
		if len(into) >= 2*s.longest {
			if n := s.next(into); n > 0 {
				return n, nil
			}
			continue
		}
		if s.buffer == nil {
			s.buffer = make([]byte, s.longest+bufferSize)
		}
		s.ready = s.buffer[:s.next(s.buffer)]
	}
	if len(s.ready) == 0 {
		return 0, s.err
	}
	n := copy(into, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

// next reads once, and returns how many bytes of the buffer may be passed on.
func (s *stream) next(buffer []byte) int {
	begin := copy(buffer, s.held)
	n, err := s.from.Read(buffer[begin:])
	s.err = err
	data := buffer[:begin+n]
	end := len(data)
	for err != io.EOF && end > 0 && len(data)-end < s.longest-1 && s.inWord[data[end-1]] {
		end--
	}
	s.held = append(s.held[:0], data[end:]...)

	matches := append(s.find(data), span{0, s.covered})
	s.covered = 0
	for _, match := range matches {
		for i := match.begin; i < match.end; i++ {
			data[i] = mask
		}
		if match.begin < end || match.begin == 0 {
			s.covered = max(s.covered, match.end-end)
		}
	}
	return end
}

type span struct{ begin, end int }

// find searches only the words that are long enough, and skips over the others without reading all their bytes.
func (s *stream) find(data []byte) (matches []span) {
	for begin := 0; begin+s.shortest <= len(data); {
		end := begin + s.shortest
		first := end
		for first > begin && s.inWord[data[first-1]] {
			first--
		}
		if first > begin {
			begin = first
			continue
		}
		for end < len(data) && s.inWord[data[end]] {
			end++
		}
		matches = s.findIn(data, span{begin, end}, matches)
		begin = end
	}
	return matches
}

func (s *stream) findIn(data []byte, part span, matches []span) []span {
	for _, secret := range s.secrets {
		for at := part.begin; ; at++ {
			i := bytes.Index(data[at:part.end], secret)
			if i < 0 {
				break
			}
			at += i
			matches = append(matches, span{at, at + len(secret)})
		}
	}
	return matches
}
