package doubles

import (
	"context"
	"fmt"
	"net/http"
	"net/http/cgi"
	"os/exec"
	"strings"
)

// ForgeHost is the name of the Forge. It takes ForgeKey as the password of ForgeUser.
const ForgeHost, ForgeUser, ForgeKey = "git.example.com", "robot", "s3cret-of-the-forge"

// seedScript creates the repository shop.git, whose one test fails.
const seedScript = `command -v git || { apt-get update; DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends git; }
git init --quiet --initial-branch=main shop
cd shop
printf '.venv\n__pycache__\n' >.gitignore
cat >price.py <<END
from coins import cents


def total(prices):
    return max(cents(price) for price in prices)
END
cat >test_price.py <<END
import unittest

from price import total


class TotalTest(unittest.TestCase):
    def test_adds(self):
        self.assertEqual(total([1.5, 2]), 350)
END
git add .
git -c user.name=Forge -c user.email=forge@example.com commit --quiet --message='Start the shop'
git clone --quiet --bare . ../shop.git`

// Forge is a git host with one private repository, served by git itself.
type Forge struct {
	dir     string
	backend http.Handler
}

// NewForge keeps its repository in an empty folder. It installs git if the machine lacks it.
func NewForge(ctx context.Context, dir string) (*Forge, error) {
	if _, err := runScript(ctx, dir, seedScript); err != nil {
		return nil, fmt.Errorf("creating the forge's repository: %w", err)
	}
	git, err := exec.LookPath("git")
	return &Forge{dir: dir, backend: &cgi.Handler{
		Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=" + ForgeUser},
	}}, err
}

func (f *Forge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if user, key, _ := r.BasicAuth(); user != ForgeUser || key != ForgeKey {
		w.Header().Set("WWW-Authenticate", `Basic realm="forge"`)
		http.Error(w, "who are you?", http.StatusUnauthorized)
		return
	}
	f.backend.ServeHTTP(w, r)
}

// LastCommit returns the subject and the changes of the repository's last commit.
func (f *Forge) LastCommit(ctx context.Context) (string, error) {
	return runScript(ctx, f.dir, "git --git-dir=shop.git show --format=%s --unified=0 main")
}

// runScript returns what a script printed. Its git reads no settings of this machine.
func runScript(ctx context.Context, dir, script string) (string, error) {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, append(cmd.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
