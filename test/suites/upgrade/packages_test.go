package upgrade

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// The URL stays the same while its branch moves, so only the version can tell pip that there is something new.
func TestPackages_InstalledFromGit_AreUpgraded(t *testing.T) {
	p := actor.NewPerson(t)
	p.Does(`git clone -q --bare "$ROOT" remote.git; git -C remote.git symbolic-ref HEAD refs/heads/moving
		python3 -m venv venv; echo '{}' >package.json`)
	installs := func(commit string) string {
		p.Does(`git -C remote.git update-ref refs/heads/moving $(git -C "$ROOT" rev-parse $1)
			export PIP_DISABLE_PIP_VERSION_CHECK=1
			venv/bin/pip install --quiet --upgrade "git+file://$PWD/remote.git#subdirectory=clients/python"
			npm install --no-audit --no-fund --no-update-notifier "git+file://$PWD/remote.git"`, commit)
		return p.Prints(`venv/bin/python -c 'import omnia_sandboxes; print(omnia_sandboxes.__version__)'
			node -p 'require("omnia-sandboxes/package.json").version'`)
	}
	current := p.Prints(`node -p 'require(process.env.ROOT + "/package.json").version'`)

	assert.Equal(t, lastVersion+"\n"+lastVersion, installs(lastCommit))
	assert.Equal(t, current+"\n"+current, installs("HEAD"))
}
