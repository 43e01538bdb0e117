package workspace

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/gitignore"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// maxIgnoreFile is the size of the largest .gitignore that counts. A larger one hides nothing.
const maxIgnoreFile = 1 << 20

// ignorer leaves out a path only if the rules match it both without and with the agent's changes to them. So the agent
// can include a file, but cannot hide one.
type ignorer struct {
	projectRules, agentRules *gitignore.Matcher

	tree dirfd.Cursor
	// prefix leads from the root of the tree to the project. It is empty or ends with a slash.
	prefix string
	work   dirfd.Cursor
	base   *manifestfile.Manifest
	reader dirfd.Reader
}

// newIgnorer returns nil if nothing is to be ignored.
func (p *planner) newIgnorer(ctx context.Context) (*ignorer, error) {
	if p.IgnoreFrom == "" || p.Directory == "" {
		return nil, nil
	}
	root, err := p.volume.Open(p.Content, p.IgnoreFrom)
	if err != nil {
		return nil, projectNotWritable(faults.Ignore(err, unix.ENOENT))
	}
	i := &ignorer{
		tree: dirfd.Cursor{Root: root}, prefix: strings.TrimPrefix(p.Project+"/", p.IgnoreFrom+"/"),
		work: dirfd.Cursor{Root: p.source}, base: p.base,
	}
	i.projectRules = gitignore.New(func(directory string) ([]byte, error) {
		return i.readProjectRules(ctx, path.Join(directory, ".gitignore"))
	})
	i.agentRules = gitignore.New(func(directory string) ([]byte, error) {
		return i.readAgentRules(ctx, path.Join(directory, ".gitignore"))
	})
	return i, nil
}

func (i *ignorer) readProjectRules(ctx context.Context, at string) ([]byte, error) {
	content, _, err := i.read(ctx, &i.tree, at)
	return content, faults.Ignore(err, dirfd.ErrChanging, unix.EACCES)
}

// readAgentRules returns the sandbox's version of a .gitignore if the agent has added, changed or removed it. Otherwise
// it returns the project's, which may have gained rules since the copy was made.
func (i *ignorer) readAgentRules(ctx context.Context, at string) ([]byte, error) {
	inWork, copied := strings.CutPrefix(at, i.prefix)
	if !copied {
		return i.readProjectRules(ctx, at)
	}
	content, sum, err := i.read(ctx, &i.work, inWork)
	unchanged := err == nil && sum == i.base.Get(inWork).Sum
	if unchanged || faults.Is(err, dirfd.ErrChanging, unix.EACCES) {
		return i.readProjectRules(ctx, at)
	}
	return content, err
}

// read returns the rules in a .gitignore, and its checksum. A link has no rules, because git does not follow it.
func (i *ignorer) read(ctx context.Context, in *dirfd.Cursor, at string) (content []byte, sum string, err error) {
	n, err := in.Find(at)
	if err == nil && n.Kind == dirfd.KindFile && n.Size <= maxIgnoreFile {
		content, err = i.reader.Content(ctx, &n)
	}
	return content, n.Sum, err
}

func (i *ignorer) close() {
	if i != nil {
		i.work.Close()
		i.tree.Close()
		i.tree.Root.Close()
	}
}

// ignores reports whether the rules match a path that the project does not have.
func (i *ignorer) ignores(at string, s dirfd.State) (bool, error) {
	if i == nil {
		return false, nil
	}
	at = i.prefix + at
	matches, err := i.projectRules.Ignored(at, s.Kind == dirfd.KindDir)
	if matches {
		matches, err = i.agentRules.Ignored(at, s.Kind == dirfd.KindDir)
	}
	if faults.Is(err, gitignore.ErrTooComplex) {
		return false, faults.Refuse(task.ReasonTooLarge,
			"%v: simplify those of the project and the sandbox, or turn off the project's spec.gitignore", err)
	}
	if !matches || err != nil {
		return false, err
	}
	n, err := i.tree.Find(at)
	return err == nil && n.Kind == dirfd.KindNone, faults.Ignore(err, dirfd.ErrChanging, unix.EACCES)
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
	slices.SortFunc(names, relpath.CompareDepths)
	for _, at := range slices.Sorted(slices.Values(names[:min(len(names), task.MaxChanges)])) {
		listed = append(listed, task.Change{Path: relpath.Printable(at), Action: task.ActionIgnored, Note: notes[at]})
	}
	if more := len(names) - len(listed); more > 0 {
		note := fmt.Sprintf("%d more files and folders", more)
		listed = append(listed, task.Change{Path: "./", Action: task.ActionIgnored, Note: note})
	}
	return listed
}
