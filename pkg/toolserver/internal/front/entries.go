package front

import (
	"context"
	"io/fs"
	"maps"
	"net/http"
	"path/filepath"
	"time"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/listing"
)

type pathRequest struct {
	Path      string
	Depth     int
	Recursive bool
}

type moveRequest struct{ Source, Destination string }

type entryInfo struct {
	Name          string    `json:"name"`
	Type          string    `json:"type,omitempty"`
	Path          string    `json:"path"`
	Size          int64     `json:"size,string"`
	Mode          uint32    `json:"mode"`
	Permissions   string    `json:"permissions"`
	Owner         string    `json:"owner"`
	Group         string    `json:"group"`
	ModifiedTime  time.Time `json:"modifiedTime"`
	SymlinkTarget string    `json:"symlinkTarget,omitempty"`
	IsSymlink     bool      `json:"isSymlink,omitempty"`

	Metadata filesystem.Metadata `json:"metadata,omitempty"`
}

type entryResponse struct {
	Entry entryInfo `json:"entry"`
}

type listResponse struct {
	Entries []entryInfo `json:"entries,omitempty"`
}

var fileTypes = map[fs.FileMode]string{0: "FILE_TYPE_FILE", fs.ModeDir: "FILE_TYPE_DIRECTORY", fs.ModeSymlink: "FILE_TYPE_SYMLINK"}

// fromE2B reports whether a request comes from one of E2B's SDKs. Our packages do not send this header.
func fromE2B(header http.Header) bool { return header.Get("E2b-Sandbox-Id") != "" }

// infoOf gives a link the type of its target, if that exists. Older SDKs leave out entries of any other type than file
// and folder. E2B's SDKs also get the target's mode, and our packages the link's own.
func infoOf(ctx context.Context, entry filesystem.Entry) entryInfo {
	info := entryInfo{
		Name: filepath.Base(entry.Path), Type: fileTypes[entry.Target.Type()], Path: entry.Path, Size: entry.Size(),
		Mode: uint32(entry.Mode().Perm()), Permissions: entry.Mode().String(), Owner: entry.Owner, Group: entry.Group,
		SymlinkTarget: entry.LinkTarget, IsSymlink: entry.Mode().Type() == fs.ModeSymlink, Metadata: entry.Metadata,
	}
	if isE2B(ctx) {
		info.Mode = uint32(entry.Target.Perm())
	}
	maps.DeleteFunc(info.Metadata, func(key, value string) bool { // a command can store any bytes
		return !utf8.ValidString(key) || !utf8.ValidString(value)
	})
	if modified := entry.ModTime().UTC(); modified.Year() >= 1 && modified.Year() <= 9999 { // JSON can hold no other
		info.ModifiedTime = modified
	}
	return info
}

func (f *Front) stat(ctx context.Context, in *pathRequest) (*entryResponse, error) {
	entry, err := atPath(ctx, in.Path, statWords, filesOf(ctx).Stat)
	if err != nil {
		return nil, err
	}
	return &entryResponse{infoOf(ctx, entry)}, nil
}

func (f *Front) makeDir(ctx context.Context, in *pathRequest) (*entryResponse, error) {
	return atPath(ctx, in.Path, makeDirWords, func(path string) (*entryResponse, error) {
		if err := filesOf(ctx).MakeFolder(path); err != nil {
			return nil, filesOf(ctx).WithWritableFolders(err)
		}
		return f.stat(ctx, &pathRequest{Path: path})
	})
}

func (f *Front) move(ctx context.Context, in *moveRequest) (*entryResponse, error) {
	files := filesOf(ctx)
	to, err := pathOf(ctx, in.Destination)
	if err != nil {
		return nil, statWords.explain(ctx, in.Destination, err)
	}
	to = files.Resolve(to) // a move can change what ~ means
	return atPath(ctx, in.Source, moveWords, func(from string) (*entryResponse, error) {
		if isE2B(ctx) && namesFolder(in.Destination) {
			if source, err := files.Stat(from); err == nil && !source.IsDir() {
				return nil, invalid("path is a directory: %s: give the file's whole new path", in.Destination)
			}
		}
		if err := files.Move(from, to); err != nil {
			return nil, files.WithWritableFolders(err)
		}
		return f.stat(ctx, &pathRequest{Path: to})
	})
}

func (f *Front) listDir(ctx context.Context, in *pathRequest) (*listResponse, error) {
	entries, err := atPath(ctx, in.Path, listWords, func(path string) ([]filesystem.Entry, error) {
		return filesOf(ctx).List(path, in.Depth)
	})
	list := &listResponse{}
	for _, entry := range entries {
		list.Entries = append(list.Entries, infoOf(ctx, entry))
	}
	return list, err
}

func (f *Front) remove(ctx context.Context, in *pathRequest) (*empty, error) {
	files := filesOf(ctx)
	return atPath(ctx, in.Path, statWords, func(path string) (*empty, error) {
		return &empty{}, files.WithWritableFolders(files.Remove(path, filesystem.RemoveOptions{Force: true}))
	})
}

// list and delete are ours. They do what the tools list_files and remove_file do.
func (f *Front) list(ctx context.Context, in *pathRequest) (*listing.Result, error) {
	if err := listing.CheckDepth(in.Depth); err != nil {
		return nil, invalidError{err}
	}
	list, err := listing.List(filesOf(ctx), in.Path, in.Depth, 0)
	return list, filesOf(ctx).WithRemedy(err)
}

func (f *Front) delete(ctx context.Context, in *pathRequest) (*empty, error) {
	files := filesOf(ctx)
	return &empty{}, files.WithRemedy(files.Remove(in.Path, filesystem.RemoveOptions{Recursive: in.Recursive}))
}
