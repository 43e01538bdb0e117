package archive

import (
	"archive/tar"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Export adds all that is at and below a path to a plain tar archive, under a name. It follows the path itself if that
// is a link, and leaves out sockets and what is not a part of the Tree.
func (t *Tree) Export(to *tar.Writer, source, name string) error {
	areas, err := t.readLayout()
	if err != nil {
		return err
	}
	if source, err = filepath.EvalSymlinks(source); err != nil {
		return err
	}
	e := exporter{to: to, linked: map[[2]uint64]string{}}
	return filepath.WalkDir(source, func(file string, entry fs.DirEntry, err error) error {
		names, _ := t.namesOf(file)
		switch area := areas.areaOf(names); {
		case err != nil:
			return err
		case area == inImage, area == inVolume:
			return e.add(file, path.Join(name, strings.TrimPrefix(file, source)))
		case file == source:
			return fmt.Errorf("the sandbox has its own %s in place of the image's: copy another path", file)
		case entry.IsDir():
			return fs.SkipDir
		}
		return nil
	})
}

type exporter struct {
	to *tar.Writer
	// linked has the first names of files with several, by device and inode.
	linked map[[2]uint64]string
}

func (e exporter) add(file, name string) error {
	info, err := os.Lstat(file)
	if err != nil || info.Mode().Type() == fs.ModeSocket {
		return err
	}
	header, err := exportHeader(file, info)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	header.Name = name
	if status := info.Sys().(*syscall.Stat_t); info.Mode().IsRegular() && status.Nlink > 1 {
		inode := [2]uint64{uint64(status.Dev), status.Ino}
		if first, seen := e.linked[inode]; seen {
			return e.to.WriteHeader(&tar.Header{Typeflag: tar.TypeLink, Name: name, Linkname: first})
		}
		e.linked[inode] = name
	}
	if err := e.to.WriteHeader(header); err != nil || header.Size == 0 {
		return err
	}
	content, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	_, err = io.Copy(e.to, content)
	return err
}

func exportHeader(file string, info fs.FileInfo) (*tar.Header, error) {
	target, _ := os.Readlink(file) // most files are not links
	header, err := tar.FileInfoHeader(info, target)
	if err != nil {
		return nil, err
	}
	header.Format = tar.FormatPAX // or its time is rounded, and Python takes its compiled files for outdated
	header.PAXRecords = map[string]string{}
	attributes, err := readAttributesAt(file)
	for name, value := range attributes {
		header.PAXRecords[plainAttributePrefix+name] = value
	}
	return header, err
}

const plainAttributePrefix = "SCHILY.xattr."

// ImportAttributes gives a file the extended attributes of an entry of a plain tar archive.
func ImportAttributes(file string, header *tar.Header) error {
	for record, value := range header.PAXRecords {
		if name, found := strings.CutPrefix(record, plainAttributePrefix); found && isKept(name) {
			if err := ignoreMissingCapability(unix.Lsetxattr(file, name, []byte(value), 0)); err != nil {
				return fmt.Errorf("setting the attribute %+.40q of %s: %w", name, file, err)
			}
		}
	}
	return nil
}
