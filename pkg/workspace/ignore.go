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
)

// maxIgnoreFile is the size of the largest .gitignore that counts. A larger one hides nothing.
const maxIgnoreFile = 1 << 20

// ignorer leaves out a path only if the rules match it both without and with the agent's changes to them. So the agent
// can include a file, but cannot hide one.
type ignorer struct {
	projectRules, agentRules *gitignore.Matcher

	tree cursor
	// prefix leads from the root of the tree to the project. It is empty or ends with a slash.
	prefix string
	work   cursor
	base   *manifest
	reader reader
}

// newIgnorer returns nil if nothing is to be ignored.
func (p *planner) newIgnorer(ctx context.Context) (*ignorer, error) {
	if p.IgnoreFrom == "" || p.Directory == "" {
		return nil, nil
	}
	root, err := p.volume.open(p.Content, p.IgnoreFrom)
	if err != nil {
		return nil, projectNotWritable(ignore(err, unix.ENOENT))
	}
	i := &ignorer{
		tree: cursor{root: root}, prefix: strings.TrimPrefix(p.Project+"/", p.IgnoreFrom+"/"),
		work: cursor{root: p.source}, base: p.base,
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
	return content, ignore(err, errChanging, unix.EACCES)
}

// readAgentRules returns the sandbox's version of a .gitignore if the agent has added, changed or removed it. Otherwise
// it returns the project's, which may have gained rules since the copy was made.
func (i *ignorer) readAgentRules(ctx context.Context, at string) ([]byte, error) {
	inWork, copied := strings.CutPrefix(at, i.prefix)
	if !copied {
		return i.readProjectRules(ctx, at)
	}
	content, sum, err := i.read(ctx, &i.work, inWork)
	unchanged := err == nil && sum == i.base.get(inWork).Sum
	if unchanged || is(err, errChanging, unix.EACCES) {
		return i.readProjectRules(ctx, at)
	}
	return content, err
}

// read returns the rules in a .gitignore, and its checksum. A link has no rules, because git does not follow it.
func (i *ignorer) read(ctx context.Context, in *cursor, at string) (content []byte, sum string, err error) {
	n, err := in.find(at)
	if err == nil && n.Kind == kindFile && n.Size <= maxIgnoreFile {
		content, err = i.reader.content(ctx, &n)
	}
	return content, n.Sum, err
}

func (i *ignorer) close() {
	if i != nil {
		i.work.close()
		i.tree.close()
		i.tree.root.close()
	}
}

// ignores reports whether the rules match a path that the project does not have.
func (i *ignorer) ignores(at string, s state) (bool, error) {
	if i == nil {
		return false, nil
	}
	at = i.prefix + at
	matches, err := i.projectRules.Ignored(at, s.Kind == kindDir)
	if matches {
		matches, err = i.agentRules.Ignored(at, s.Kind == kindDir)
	}
	if is(err, gitignore.ErrTooComplex) {
		return false, refuse(task.ReasonTooLarge,
			"%v: simplify those of the project and the sandbox, or turn off the project's spec.gitignore", err)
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
