package front

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
)

type pathRequest struct {
	Path  string
	Depth int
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
}

type entryResponse struct {
	Entry entryInfo `json:"entry"`
}

type listResponse struct {
	Entries []entryInfo `json:"entries,omitempty"`
}

var fileTypes = map[fs.FileMode]string{0: "FILE_TYPE_FILE", fs.ModeDir: "FILE_TYPE_DIRECTORY", fs.ModeSymlink: "FILE_TYPE_SYMLINK"}

// describe gives a link the type of its target, if that exists. Older SDKs leave out entries of any other type than file and folder.
func describe(path string, info fs.FileInfo) entryInfo {
	stat := info.Sys().(*syscall.Stat_t)
	entry := entryInfo{
		Name: filepath.Base(path), Type: fileTypes[info.Mode().Type()], Path: path, Size: info.Size(),
		Mode: uint32(info.Mode().Perm()), Permissions: info.Mode().String(), Owner: userName(stat.Uid), Group: groupName(stat.Gid),
		ModifiedTime: info.ModTime().UTC(), IsSymlink: info.Mode().Type() == fs.ModeSymlink,
	}
	if year := entry.ModifiedTime.Year(); year < 1 || year > 9999 { // JSON cannot hold it
		entry.ModifiedTime = time.Time{}
	}
	if entry.IsSymlink {
		entry.SymlinkTarget, _ = os.Readlink(path) // it may have gone
		if target, err := os.Stat(path); err == nil {
			entry.Type = fileTypes[target.Mode().Type()]
		}
	}
	return entry
}

// Each lookup reads a file, and a list has thousands of entries with the same owner.
var (
	userName = remembered(func(id string) (string, error) {
		found, err := user.LookupId(id)
		if err != nil {
			return "", err
		}
		return found.Username, nil
	})
	groupName = remembered(func(id string) (string, error) {
		found, err := user.LookupGroupId(id)
		if err != nil {
			return "", err
		}
		return found.Name, nil
	})
)

// remembered returns a function that gives an ID's name, or its number if it has none.
func remembered(lookup func(id string) (string, error)) func(uint32) string {
	var names sync.Map
	return func(id uint32) string {
		if name, known := names.Load(id); known {
			return name.(string)
		}
		number := strconv.FormatUint(uint64(id), 10)
		name, err := lookup(number)
		if err != nil {
			name = number
		}
		names.Store(id, name)
		return name
	}
}

func respondWith(path string) (*entryResponse, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return nil, err
	}
	return &entryResponse{describe(path, info)}, nil
}

func (f *Front) stat(_ context.Context, in *pathRequest) (*entryResponse, error) {
	return respondWith(f.Sandbox.Resolve(in.Path))
}

func (f *Front) makeDir(_ context.Context, in *pathRequest) (*entryResponse, error) {
	path := f.Sandbox.Resolve(in.Path)
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil, fmt.Errorf("making %s: %w", path, fs.ErrExist)
	}
	if err := os.MkdirAll(path, 0o755); errors.Is(err, syscall.ENOTDIR) {
		return nil, invalid("%v: a file is in the way", err)
	} else if err != nil {
		return nil, err
	}
	return respondWith(path)
}

func (f *Front) move(_ context.Context, in *moveRequest) (*entryResponse, error) {
	from, to := f.Sandbox.Resolve(in.Source), f.Sandbox.Resolve(in.Destination)
	if err := f.Sandbox.CheckRemovable(from); err != nil {
		return nil, err
	}
	if err := filesystem.Move(from, to); err != nil {
		return nil, err
	}
	return respondWith(to)
}

func (f *Front) listDir(_ context.Context, in *pathRequest) (*listResponse, error) {
	path := f.Sandbox.Resolve(in.Path)
	if err := checkFolder(path); err != nil {
		return nil, err
	}
	entries, err := filesystem.List(path, in.Depth)
	list := &listResponse{}
	for _, entry := range entries {
		list.Entries = append(list.Entries, describe(entry.Path, entry.FileInfo))
	}
	return list, err
}

func checkFolder(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		return invalid("%s is not a folder", path)
	}
	return err
}

// remove also removes folders with their content. It is no error if the path does not exist.
func (f *Front) remove(_ context.Context, in *pathRequest) (*empty, error) {
	path := f.Sandbox.Resolve(in.Path)
	if err := f.Sandbox.CheckRemovable(path); err != nil {
		return nil, err
	}
	return &empty{}, filesystem.RemoveTree(path)
}
