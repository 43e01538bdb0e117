package filesystem

import (
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// linksOf yields the symbolic links that an absolute path leads through, each with a path whose folders are not links.
// It stops at the first error, which the operation on the path then reports.
func linksOf(path string) iter.Seq2[string, fs.FileInfo] {
	return func(yield func(string, fs.FileInfo) bool) {
		folder, rest := "/", path
		for followed := 0; rest != "" && followed <= maxLinks; {
			var name string
			name, rest, _ = strings.Cut(strings.TrimLeft(rest, "/"), "/")
			next := filepath.Join(folder, name)
			info, err := os.Lstat(next)
			if err != nil {
				return
			}
			if info.Mode().Type() != fs.ModeSymlink {
				folder = next
				continue
			}
			target, err := os.Readlink(next)
			if !yield(next, info) || err != nil {
				return
			}
			if filepath.IsAbs(target) {
				folder = "/"
			}
			rest = target + "/" + rest
			followed++
		}
	}
}

// checkPath refuses an absolute path that leads through a link which the user must not follow.
func checkPath(path string, user *users.User) error {
	if user == nil {
		return checkLinks(path)
	}
	for link, info := range linksOf(path) {
		if err := checkOwner(link, info, user); err != nil {
			return err
		}
	}
	return checkLinks(path)
}

// checkOwner applies the rule of Linux's fs.protected_symlinks: in a folder such as /tmp, a user follows only its own
// links, and those of the folder's owner. The kernel checks only the last name of a path, and only on some nodes.
func checkOwner(path string, link fs.FileInfo, follower *users.User) error {
	const shared = fs.ModeSticky | 0o002
	if follower == nil || ownerOf(link) == follower.UID {
		return nil
	}
	folder, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return err
	}
	if folder.Mode()&shared == shared && ownerOf(link) != ownerOf(folder) {
		return refuseAs(syscall.EACCES, "%s is another user's symbolic link in a shared folder: "+
			"remove it, or give the path that it leads to", path)
	}
	return nil
}
