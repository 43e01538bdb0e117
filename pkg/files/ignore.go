package files

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/gitignore"
)

// maxIgnoreFile is the size of the largest .gitignore that counts. A larger one hides nothing.
const maxIgnoreFile = 1 << 20

// ignorer applies the project's .gitignore files. It never reads the sandbox's, which the agent could edit.
type ignorer struct {
	matcher *gitignore.Matcher
	tree    cursor
	// prefix leads from the root of the tree to the project.
	prefix string
}

// newIgnorer returns nil if nothing is to be ignored.
func (p *promotion) newIgnorer(ctx context.Context) (*ignorer, error) {
	if p.IgnoreFrom == "" || p.Directory == "" {
		return nil, nil
	}
	root, err := p.volume.open(p.Content, p.IgnoreFrom)
	if err != nil {
		return nil, projectNotWritable(ignore(err, unix.ENOENT))
	}
	i := &ignorer{tree: cursor{root: root}, prefix: strings.TrimPrefix(p.Project[len(p.IgnoreFrom):], "/")}
	r := &reader{}
	i.matcher = gitignore.New(func(directory string) ([]byte, error) {
		n, err := i.tree.find(path.Join(directory, ".gitignore"))
		var content []byte
		if err == nil && n.Kind == kindFile && n.Size <= maxIgnoreFile { // Git does not follow a link either.
			content, err = r.content(ctx, &n)
		}
		return content, ignore(err, errChanging, unix.EACCES)
	})
	return i, nil
}

func (i *ignorer) close() {
	if i != nil {
		i.tree.close()
		i.tree.root.close()
	}
}

// ignores reports whether the rules match a path that the project does not have.
func (i *ignorer) ignores(at string, s state) (bool, error) {
	if i == nil {
		return false, nil
	}
	at = path.Join(i.prefix, at)
	matches, err := i.matcher.Ignored(at, s.Kind == kindDir)
	if is(err, gitignore.ErrTooComplex) {
		return false, refuse(task.ReasonTooLarge,
			"%v: simplify the project's .gitignore files, or turn off its spec.gitignore", err)
	}
	if !matches || err != nil {
		return false, err
	}
	n, err := i.tree.find(at)
	return err == nil && n.Kind == kindNone, ignore(err, errChanging, unix.EACCES)
}

// summarizeIgnored lists ignored paths for a reviewer. A directory's path ends with a slash.
func summarizeIgnored(paths []string) (listed []task.Change) {
	const maxFilesNamed = 10 // in one directory
	files := map[string]int{}
	for _, at := range paths {
		if !strings.HasSuffix(at, "/") {
			files[path.Dir(at)]++
		}
	}
	names := slices.DeleteFunc(slices.Clone(paths), func(at string) bool { return files[path.Dir(at)] > maxFilesNamed })
	notes := map[string]string{}
	for directory, count := range files {
		if count > maxFilesNamed {
			names = append(names, directory+"/")
			notes[directory+"/"] = fmt.Sprintf("%d of its files", count)
		}
	}
	slices.SortFunc(names, compareDepths)
	for _, at := range slices.Sorted(slices.Values(names[:min(len(names), task.MaxChanges)])) {
		listed = append(listed, task.Change{Path: printable(at), Action: task.ActionIgnored, Note: notes[at]})
	}
	if more := len(names) - len(listed); more > 0 {
		note := fmt.Sprintf("%d more files and folders", more)
		listed = append(listed, task.Change{Path: "./", Action: task.ActionIgnored, Note: note})
	}
	return listed
}
