package redact

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// chunks returns at most size bytes from each Read.
type chunks struct {
	io.Reader
	size int
}

func (c chunks) Read(into []byte) (int, error) { return c.Reader.Read(into[:min(len(into), c.size)]) }

// maskedAtOnce is what a stream must return, however it is split.
func maskedAtOnce(text string, secrets []string) string {
	out := []byte(text)
	for at := range len(text) {
		for _, secret := range secrets {
			if strings.HasPrefix(text[at:], secret) {
				copy(out[at:], bytes.Repeat([]byte{mask}, len(secret)))
			}
		}
	}
	return string(out)
}

func FuzzStream(f *testing.F) {
	const long = "0123456789abcdefg/+x"
	for size := range uint8(30) {
		f.Add("a "+long+long+" b\n"+long[:19]+"\n"+long+"-and-a-longer-word", long, size)
		f.Add(strings.Repeat("ab", 30)+" abababa", "abababab", size)
		f.Add(`{"key":"two words, and \"more\""}`+"\n", `two words, and "more"`, size)
	}
	f.Fuzz(func(t *testing.T, text, secret string, size uint8) {
		secrets := Forms([]string{secret})
		if len(secrets) == 0 || strings.Contains(secret, "\n") {
			t.Skip()
		}
		want := []byte(maskedAtOnce(text, secrets))
		split := func() io.Reader { return chunks{strings.NewReader(text), int(size) + 1} }
		got, err := io.ReadAll(newStream(iotest.DataErrReader(split()), secrets))
		require.NoError(t, err)
		assert.Equal(t, string(want), string(got))
		assert.NoError(t, iotest.TestReader(newStream(split(), secrets), want))
	})
}

func TestStream_HoldsBackTheSameBytes_WhateverTheSecretIs(t *testing.T) {
	for _, secret := range []string{"guess-is-right", "something-else"} {
		first := make([]byte, 100)
		n, err := newStream(strings.NewReader("a guess-is"), []string{secret}).Read(first)
		require.NoError(t, err)
		assert.Equal(t, "a ", string(first[:n]))
	}
}

func TestStream_ThatBreaks_DropsItsUnfinishedWord(t *testing.T) {
	broken := io.MultiReader(strings.NewReader("a long-secre"), iotest.ErrReader(io.ErrUnexpectedEOF))
	got, err := io.ReadAll(newStream(broken, []string{"long-secret"}))
	assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
	assert.Equal(t, "a ", string(got))
}

func TestForms_HasTheSecretAsEncodersWriteIt_AndNoPartOfIt(t *testing.T) {
	assert.ElementsMatch(t, []string{
		`p&ss/w+rd=`, `p&amp;ss/w+rd=`, `p&ss\/w+rd=`, `p\u0026ss/w+rd=`, `p\u0026ss/w+rd\u003d`, `p\u0026ss/w\u002Brd=`,
	}, Forms([]string{`p&ss/w+rd=`, "short"}))
	assert.Len(t, Forms([]string{"deploy@artifacts.example.com:token"}), 1)
}

func TestIsText(t *testing.T) {
	texts := []string{
		"", "text/html; charset=utf-8", "Application/JSON", "application/problem+json", "application/x-ndjson",
		"application/x-amz-json-1.1", "application/json-seq", "application/javascript", "application/xml",
		"application/x-www-form-urlencoded", "message/http", "image/svg+xml", "multipart/byteranges; boundary=a",
	}
	others := []string{
		"application/octet-stream", "application/x-git-upload-pack-result", "application/grpc+json", "image/png",
		"application/vnd.openxmlformats-officedocument.wordprocessingml.document", "application/zip; name=a.json",
		"application/postscript",
	}
	for _, mediaType := range slices.Concat(texts, others) {
		response := &http.Response{
			Request: &http.Request{}, ContentLength: -1, Header: http.Header{"Content-Type": {mediaType}},
		}
		assert.Equal(t, slices.Contains(texts, mediaType), IsText(response), mediaType)
	}
}

func TestPrepare(t *testing.T) {
	for accepted, want := range map[string]string{
		"gzip, deflate, br, zstd": "gzip", "br": "identity", "*": "identity", "br, gzip;q=0": "gzip;q=0",
	} {
		header := http.Header{"Accept-Encoding": {accepted}}
		Prepare(header)
		assert.Equal(t, want, header.Get("Accept-Encoding"), accepted)
	}
}
