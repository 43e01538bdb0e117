package archive

import (
	"archive/tar"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"runtime"
	"strings"
)

const version = "1"

// Types of entries that tar does not have. POSIX reserves the capital letters for such extensions.
const (
	typeRemoved = 'R'
	typeSparse  = 'H'
)

// The keys of PAX records.
const (
	versionKey      = "OMNIA.version"
	architectureKey = "OMNIA.architecture"
	// templateKey has Baseline.Template, unless that is empty.
	templateKey = "OMNIA.template"
	// sizeKey has the size of a typeSparse file, holes included.
	sizeKey = "OMNIA.size"
	// attributePrefix is libarchive's, whose encoding can hold any name and value.
	attributePrefix = "LIBARCHIVE.xattr."
)

const (
	// window is the history of zstd, which bounds the memory of both sides.
	window = 2 << 20
	// bufferSize is how much of a file is copied at once.
	bufferSize = 128 << 10
)

func globalHeader(template string) *tar.Header {
	records := map[string]string{versionKey: version, architectureKey: runtime.GOARCH}
	if template != "" {
		records[templateKey] = template
	}
	return &tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: records}
}

func checkGlobalHeader(header *tar.Header) error {
	format := header.PAXRecords[versionKey]
	architecture := header.PAXRecords[architectureKey]
	switch {
	case header.Typeflag != tar.TypeXGlobalHeader || format == "":
		return errors.New("this is not the archive of a snapshot")
	case format != version:
		return fmt.Errorf("the archive has format %+.20q, and this tool server reads only format %s: "+
			"restore it with the release that took it, or a later one", format, version)
	case architecture != runtime.GOARCH:
		return fmt.Errorf("the snapshot was taken on %+.20q, and this node is %s: "+
			"select one architecture with the class's nodeSelector", architecture, runtime.GOARCH)
	}
	return nil
}

func newHeader(kind byte, at *location, m *metadata) *tar.Header {
	header := &tar.Header{
		Format: tar.FormatPAX, Typeflag: kind, Name: at.path(),
		Uid: m.uid, Gid: m.gid, Mode: int64(m.mode), ModTime: m.modified,
		PAXRecords: map[string]string{},
	}
	if kind == tar.TypeDir {
		header.Name += "/"
	}
	for name, value := range m.attributes {
		key := attributePrefix + strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
		header.PAXRecords[key] = base64.RawStdEncoding.EncodeToString([]byte(value))
	}
	return header
}

func metadataOf(header *tar.Header) (*metadata, error) {
	m := &metadata{
		uid: header.Uid, gid: header.Gid, mode: uint32(header.Mode & 0o7777), modified: header.ModTime,
		attributes: map[string]string{},
	}
	for key, encoded := range header.PAXRecords {
		escaped, isAttribute := strings.CutPrefix(key, attributePrefix)
		if !isAttribute {
			continue
		}
		name, nameErr := url.PathUnescape(escaped)
		value, valueErr := base64.RawStdEncoding.DecodeString(encoded)
		if nameErr != nil || valueErr != nil || !isKept(name) {
			return nil, fmt.Errorf("the archive has the invalid attribute %+.40q", escaped)
		}
		m.attributes[name] = string(value)
	}
	return m, nil
}
