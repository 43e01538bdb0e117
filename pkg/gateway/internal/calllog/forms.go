package calllog

import (
	"compress/gzip"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
)

// maxUnpacked limits the work that a small compressed form can cause.
const maxUnpacked = 256 << 20

// FollowForm adds the paths of a multipart upload, while its body passes by. Call done before the entry is complete.
func (e *Entry) FollowForm(r *http.Request) (done func()) {
	kind, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if kind != "multipart/form-data" || len(e.Paths) > 0 { // a path in the URL applies to all parts
		return func() {}
	}
	compressed := r.Header.Get("Content-Encoding") == "gzip"
	if r.GetBody != nil {
		body, _ := r.GetBody() // it is in memory
		e.Unreadable = e.readForm(body, parameters["boundary"], compressed) != nil
		return func() {}
	}
	copied, copies := io.Pipe()
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		e.Unreadable = e.readForm(copied, parameters["boundary"], compressed) != nil
		_ = copied.Close()
	}()
	r.Body = io.NopCloser(io.TeeReader(r.Body, bestEffort{copies}))
	return func() {
		_ = copies.Close()
		<-finished
	}
}

// bestEffort ignores errors, so that an upload goes on after its copy is no longer read.
type bestEffort struct{ io.Writer }

func (w bestEffort) Write(data []byte) (int, error) {
	_, _ = w.Writer.Write(data)
	return len(data), nil
}

func (e *Entry) readForm(body io.Reader, boundary string, compressed bool) error {
	if compressed {
		unpacked, err := gzip.NewReader(body)
		if err != nil {
			return err
		}
		body = io.LimitReader(unpacked, maxUnpacked)
	}
	form := multipart.NewReader(body, boundary)
	for {
		part, err := form.NextRawPart()
		if err == io.EOF { // not errors.Is: a form that breaks off gives a wrapped EOF
			return nil
		}
		if err != nil {
			return err
		}
		// Part.FileName would drop the folders.
		if _, parameters, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")); part.FormName() == "file" {
			e.addPaths(parameters["filename"])
		}
	}
}
