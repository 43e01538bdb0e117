package plugin

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace"
)

// proposalServer reviews the proposal p with the real code of a workspace pod, and records whether it is approved.
type proposalServer struct {
	*world
	volume  string
	answer  task.Answer
	details task.Details
}

// newProposal fills a project with one script, and proposes what another does to its copy.
func newProposal(t *testing.T, project, agent string) *proposalServer {
	t.Setenv("TMPDIR", "/dev/shm") // Flushing a disk would wait for all that other programs have written.
	s := &proposalServer{world: newWorld(t), volume: t.TempDir()}
	s.sh("mkdir shop; cd shop; " + project)
	s.runTask(task.CommandPrepare, task.Prepare{Path: "sessions/s", CopyFrom: "shop"})
	s.sh("cd sessions/s; " + agent)
	s.runTask(task.CommandPromote, task.Promote{ID: "p", Project: "shop", Propose: "sessions/s", IgnoreFrom: "shop"})
	s.others = append(s.others, &v1alpha1.ProjectVersion{ObjectMeta: named("p")})
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.rest = sandboxv1alpha1.NewForConfigOrDie(&rest.Config{Host: server.URL, QPS: -1}).RESTClient()
	return s
}

func (s *proposalServer) sh(script string) {
	out, err := exec.Command("sh", "-ec", `cd "$0"; `+script, s.volume).CombinedOutput()
	require.NoError(s.t, err, "%s", out)
}

func (s *proposalServer) runTask(command string, what any) {
	encoded, err := json.Marshal(what)
	assert.NoError(s.t, err)
	s.answer, s.details = workspace.Run(s.t.Context(), command, s.volume, encoded, nil)
	assert.Empty(s.t, s.answer.Message)
}

func (s *proposalServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.Method == http.MethodGet {
		assert.NoError(s.t, json.NewEncoder(w).Encode(s.details.Offer.Diff))
		return
	}
	var body v1alpha1.SandboxSync
	assert.NoError(s.t, json.NewDecoder(r.Body).Decode(&body))
	body.Status.Version = "shop-2"
	body.Status.Phase = v1alpha1.PromotionCompleted
	if path.Base(r.URL.Path) == "approve" {
		assert.NoError(s.t, s.call("approve"))
	} else if body.Spec.Version == "" {
		body.Status.Phase = v1alpha1.PromotionRunning
		s.runTask(task.CommandPromote, task.Promote{Project: "shop", Proposal: "p", Preview: true, DiffFor: "key",
			Paths: body.Spec.Paths, Exclude: body.Spec.Exclude, Patch: body.Spec.Patch})
	}
	body.Status.Digest = s.answer.Digest
	assert.NoError(s.t, json.NewEncoder(w).Encode(body))
}

func (s *proposalServer) review(args string) (printed, digest string) {
	code, printed := s.run("review p " + args)
	require.Zero(s.t, code, printed)
	return printed, regexp.MustCompile("[0-9a-f]{64}").FindString(printed)
}

func TestReview_NamesWhatWasIgnored_CollapsedToFolders(t *testing.T) {
	s := newProposal(t, `printf '*.o\nnode_modules/' >.gitignore; mkdir src lib`,
		`mkdir -p node_modules/a out/deep; touch new node_modules/a/b out/a.o out/deep/b.o lib/a.o
		touch $(seq -f src/%g.o 50) "$(printf 'x\033.o')"`)
	for _, args := range []string{"", "--patch"} {
		printed, _ := s.review(args)
		assert.Contains(t, printed, `
I  lib/a.o
I  node_modules/
I  out/
I  src/  (50 of its files)
I  "x\\x1b.o"
`)
	}
}

func TestReview_TooManyIgnoredFolders_NamesThoseNearestTheTop(t *testing.T) {
	s := newProposal(t, "echo cache >.gitignore; mkdir -p $(seq -f a/%g 300)",
		"touch new; mkdir cache $(seq -f a/%g/cache 300)")
	printed, _ := s.review("")
	assert.Contains(t, printed, "I  cache/\nI  ./  (45 more files and folders)\n")
}
