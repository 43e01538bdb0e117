package front

import (
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"io/fs"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

// maxUploadedFiles is how many files one multipart upload may have. The answer lists them all.
const maxUploadedFiles = 10_000

func (f *Front) download(w http.ResponseWriter, r *http.Request) error {
	file, err := atPath(r.Context(), r.URL.Query().Get("path"), readWords, filesOf(r.Context()).Open)
	if err != nil {
		return err
	}
	defer file.Close()
	body := struct{ io.Writer }{w} // without ReadFrom, which sends the first 512 bytes in a packet of their own
	w.Header().Set("Content-Type", "application/octet-stream")
	if file.Size < 64<<10 { // In /proc and /sys, the size says nothing about the content.
		_, err = io.Copy(body, file)
	} else {
		w.Header().Set("Content-Length", strconv.FormatInt(file.Size, 10))
		_, err = io.CopyN(body, file, file.Size)
	}
	abortIf(err)
	return nil
}

// abortIf breaks the connection after an error in an answer that has begun, so that the caller cannot take a part for the whole.
func abortIf(err error) {
	if err != nil {
		panic(http.ErrAbortHandler)
	}
}

type writtenFile struct {
	Name string `json:"name"`
	Type string `json:"type"`
	Path string `json:"path"`

	Metadata filesystem.Metadata `json:"metadata,omitempty"`
}

// metadataOf returns the metadata for the files of an upload. As at E2B, an upload of its SDKs without any clears it.
// Our packages know nothing of metadata, and leave it alone.
func metadataOf(header http.Header) filesystem.Metadata {
	metadata := filesystem.Metadata{}
	for name, values := range header {
		if key, found := strings.CutPrefix(name, "X-Metadata-"); found {
			metadata[strings.ToLower(key)] = values[0]
		}
	}
	if len(metadata) == 0 && !fromE2B(header) {
		return nil
	}
	return metadata
}

// writeOptions reads the parameters mode and mtime, which are ours.
func writeOptions(query url.Values) (options filesystem.WriteOptions, _ error) {
	if query.Has("mode") {
		bits, err := strconv.ParseUint(query.Get("mode"), 8, 9)
		if err != nil {
			return options, invalid("mode is not valid: give octal permissions from 0000 to 0777")
		}
		options.Mode = new(fs.FileMode(bits))
	}
	if query.Has("mtime") {
		seconds, err := strconv.ParseInt(query.Get("mtime"), 10, 64)
		if err != nil {
			return options, invalid("mtime is not valid: give whole seconds since 1970")
		}
		options.ModTime = time.Unix(seconds, 0)
	}
	return options, nil
}

// upload takes the content of one file, or a multipart form of several.
func (f *Front) upload(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	options, err := writeOptions(query)
	if err != nil {
		return err
	}
	options.Metadata = metadataOf(r.Header)
	written := []writtenFile{}
	write := func(path string, content io.Reader) error {
		if path == "" || len(written) == maxUploadedFiles {
			return invalid("give each file a path, and upload at most %d at once", maxUploadedFiles)
		}
		file, err := writeFile(r.Context(), path, content, options)
		written = append(written, file)
		return err
	}
	body, err := bodyOf(r)
	if err != nil {
		return err
	}
	if kind, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind == "multipart/form-data" {
		err = eachFile(multipart.NewReader(body, parameters["boundary"]), func(name string, content io.Reader) error {
			return write(cmp.Or(query.Get("path"), name), content)
		})
	} else {
		err = write(query.Get("path"), body)
	}
	if err == nil {
		writeJSON(w, http.StatusOK, written)
	}
	return err
}

func writeFile(ctx context.Context, path string, content io.Reader,
	options filesystem.WriteOptions) (writtenFile, error) {
	if isE2B(ctx) && namesFolder(path) {
		return writtenFile{}, invalid(writeWords.wrongType+": name a file in it", path)
	}
	files := filesOf(ctx)
	return atPath(ctx, path, writeWords, func(path string) (writtenFile, error) {
		path = files.Resolve(path)
		file := writtenFile{Name: filepath.Base(path), Type: "file", Path: path, Metadata: options.Metadata}
		return file, files.WithWritableFolders(files.Write(path, content, options))
	})
}

func bodyOf(r *http.Request) (io.Reader, error) {
	switch encoding := r.Header.Get("Content-Encoding"); encoding {
	case "", "identity":
		return r.Body, nil
	case "gzip":
		body, err := gzip.NewReader(r.Body)
		if err != nil {
			return nil, invalid("the body is not valid gzip, although its Content-Encoding says so: %v", err)
		}
		return body, nil
	default:
		return nil, invalid("the Content-Encoding %.40q is not supported: use gzip, or none", encoding)
	}
}

func eachFile(form *multipart.Reader, visit func(name string, content io.Reader) error) error {
	for {
		part, err := form.NextRawPart()
		if err == io.EOF { // not errors.Is: a form that breaks off gives a wrapped EOF
			return nil
		}
		if err != nil {
			return invalid("reading the form: %v", err)
		}
		_, parameters, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // Part.FileName would drop the folders
		if part.FormName() != "file" {
			continue
		}
		if err := visit(parameters["filename"], part); err != nil {
			return err
		}
	}
}

// downloadFolder and uploadFolder are ours. They move a folder as a tar archive.
func (f *Front) downloadFolder(w http.ResponseWriter, r *http.Request) error {
	path := r.URL.Query().Get("path")
	files := filesOf(r.Context())
	if err := files.CheckFolder(path); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-tar")
	err := files.Pack(w, path)
	abortIf(errors.Join(http.NewResponseController(w).Flush(), err))
	return nil
}

func (f *Front) uploadFolder(w http.ResponseWriter, r *http.Request) error {
	body, err := bodyOf(r)
	if err != nil {
		return err
	}
	files := filesOf(r.Context())
	if err := files.Unpack(body, r.URL.Query().Get("path")); err != nil {
		return files.WithWritableFolders(err)
	}
	_, _ = io.Copy(io.Discard, io.LimitReader(body, 1<<20)) // tar pads an archive
	w.WriteHeader(http.StatusNoContent)
	return nil
}
