// Package work tests kubectl sandbox work in real pods: from scripts, in tmux, and with real coding agents.
package work

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// developer is a person with a checkout, whose test fails.
type developer struct {
	actor.Person
	// home has the plugin's state, and the checkout shop.
	home string
}

const createShop = `git init -q shop; cd shop
	printf 'def total(prices):\n    return max(prices)\n' >price.py
	printf 'from price import total\n\nassert total([1, 2]) == 3\n' >test_price.py
	seq 9 >numbers; printf '__pycache__/\n.env\n' >.gitignore; echo SECRET=1 >.env
	git add .; git -c user.name=a -c user.email=a@example.com commit -qm first`

func newDeveloper(p actor.Person, t *testing.T) developer {
	d := developer{p.In(t), t.TempDir()}
	d.Does(`cd "$1"; `+createShop, d.home)
	return d
}

// inShop returns a script that runs in the checkout, where work stands for the command under test.
func (d developer) inShop(script string) string {
	return `export HOME=` + d.home + ` XDG_CONFIG_HOME=; cd ~/shop
		work() { kubectl sandbox work -n $NS "$@"; }; export -f work
		` + script
}

func (d developer) runs(script string, args ...string) string {
	d.T.Helper()
	return d.Prints(d.inShop(script), args...)
}

func (d developer) fails(script string) string {
	d.T.Helper()
	return d.Fails(d.inShop(script))
}

func (d developer) status() string { return d.runs("git status --short") }

// inSandbox runs a script in the only sandbox that has a program.
func (d developer) inSandbox(script string) {
	d.T.Helper()
	d.Does(`kubectl sandbox shell -n $NS $(kubectl get sbclaim -n $NS -o jsonpath={..metadata.name}) -- sh -c "$1"`, script)
}

func (d developer) awaitsNoSandbox() {
	d.T.Helper()
	d.Sees("No resources found", "kubectl get sbclaim,sandboxes.sandbox.omnia -n $NS")
}

func TestWork(t *testing.T) {
	p := actor.InstallWithPlugin(t, framework.LocalOverlay)
	require.NoError(t, p.LoadDebianImage(t.Context()))
	p.Does(installTmux)
	for name, subtest := range map[string]func(developer){
		"a script":               runsFromAScript,
		"homes":                  keepsAHomeForEachUserAndFolder,
		"edits meanwhile":        overwritesNoEdit,
		"decided elsewhere":      followsDecisionsMadeElsewhere,
		"killed and interrupted": survivesAKilledScript,
		"lost and ended":         keepsTheFilesOfALostProgram,
		"a terminal":             worksInATerminal,
		"several runs":           asksWhichRun,
		"a bad link":             survivesABadLink,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDeveloper(p, t)
			d.Does("kubectl sandbox init -n $NS --work --apply --image $1", framework.DebianImage)
			subtest(d)
		})
	}
}

func runsFromAScript(d developer) {
	const tree = `find . -path ./.git -prune -o -printf '%p %T@ %s\n'`
	before := d.runs(tree)
	assert.Equal(d.T, "3\n.git\n.gitignore\nnumbers\nprice.py\ntest_price.py\nin\nerr", d.runs(
		`echo in | work --changes approve -- sh -c 'ls -A; cat; echo err >&2; touch new; exit 3' >~/out 2>~/err || echo $?
		cat ~/out; grep -x err ~/err`))
	assert.Equal(d.T, before, d.runs(tree), "the changes of a program that has failed wait")
	assert.Contains(d.T, d.runs("work --changes reject"), "A  new")
	assert.Equal(d.T, before, d.runs(tree))

	assert.Regexp(d.T, `(?s)-    return max.*waits. To decide`, d.runs("work -- sed -i s/max/sum/ price.py"))
	assert.Equal(d.T, before, d.runs(tree))
	d.runs("work --changes approve; python3 -B test_price.py")
	assert.Equal(d.T, "M price.py", d.status())

	d.runs(`head -c 30M /dev/urandom >~/big; work -- cat <~/big | cmp - ~/big`)
	d.runs(`yes | work --changes approve -- sh -c 'head -1; rm numbers *.py; mkdir a; echo "$0" >"a/b c"; chmod +x a/*' '$(x)'`)
	assert.Equal(d.T, ".env\n.git\n.gitignore\na\n$(x)", d.runs(`ls -A; test -x a/*; cat a/*`))

	assert.Regexp(d.T, `(?s)no program "claude".*npm install.*\n127$`, d.runs("work -- claude || echo $?"))
	assert.Contains(d.T, d.fails("work --keep 25h -- true"), "keepUntil")
	d.awaitsNoSandbox()
	assert.Contains(d.T, d.runs("work"), "nothing to continue")
}

func keepsAHomeForEachUserAndFolder(d developer) {
	const appends = `work -- sh -c 'echo run >>~/history; wc -l <~/history' 2>~/err`
	assert.Equal(d.T, "1", d.runs(appends))
	assert.Equal(d.T, "2", d.runs("git clean -qfdx; "+appends))
	assert.Contains(d.T, d.runs("cat ~/err"), "no changes to approve")
	assert.Equal(d.T, "1", d.runs("mkdir ~/other; cp -r . ~/other/shop; cd ~/other/shop; "+appends))

	bob := developer{d.As("bob", "omnia-sandboxes:operator"), d.home}
	remedy := regexp.MustCompile(`for role in .*`).FindString(bob.fails("work -- true"))
	d.Does(`eval "$(sed "s/USER-/roles-/; s/=USER/=system:serviceaccount:$NS:bob/" <<<"$1")"`, remedy)
	bob.Sees("yes", "kubectl auth can-i create sandboxprojects -n $NS")
	assert.Equal(d.T, "1", bob.runs(appends))
	bob.runs("work --changes approve -- touch bobs; test -f bobs")

	d.runs("kubectl delete sandboxprojects -n $NS --all; rm numbers")
	assert.Equal(d.T, "run\nrun\nbobs price.py test_price.py", d.runs(`work -- sh -c 'cat ~/history; echo *' 2>/dev/null`),
		"a project that is created again has the folder's files, and the same home")
}

func overwritesNoEdit(d developer) {
	d.runs(`work -- sh -c 'sed -i s/max/sum/ price.py; sed -i s/1/one/ numbers; echo theirs >new; rm test_price.py'`)
	said := d.fails(`sed -i s/max/min/ price.py; sed -i s/9/nine/ numbers; echo mine >new; echo '# mine' >>test_price.py
		work --changes approve`)
	for _, file := range []string{"price.py", "new", "test_price.py"} {
		assert.Contains(d.T, said, "U  "+file)
	}
	assert.Equal(d.T, "return min(prices)\nreturn sum(prices)\nmine\ntheirs\n# mine\none\nnine", d.runs(
		`grep -ho 'return.*' price.py price.py.conflict-*; cat new new.conflict-*; tail -1 test_price.py; grep n numbers`))
	d.awaitsNoSandbox()
	assert.Contains(d.T, d.runs("work"), "nothing to continue")
}

func followsDecisionsMadeElsewhere(d developer) {
	approve := func(by actor.Person) {
		d.awaitsNoSandbox()
		proposal := d.Does(actor.PendingProposals + "-o jsonpath={..metadata.name}")
		_, digest := by.ReviewsProposal(proposal)
		by.Does("kubectl sandbox approve -n $NS $1 --expect $2", proposal, digest)
	}
	d.runs("work -- sh -c 'echo 1 >mine'")
	approve(d.Person)
	assert.Equal(d.T, "1\n1", d.runs("work -- sh -c 'cat mine; echo 2 >theirs' 2>/dev/null; cat mine"))

	approve(d.As("approver", "omnia-sandboxes:approver"))
	assert.Regexp(d.T, `(?s)A  theirs.*you have not approved`, d.fails("work -- true"))
	term := d.opensTerminal("work -- test ! -e theirs")
	term.answers("Write them into the folder?", "no")
	term.sees("exit 0")
	assert.Equal(d.T, "?? mine", d.status())

	d.runs("work -- touch a b c d e f g h")
	approve(d.Person)
	d.Does(`volume=$(kubectl get pv -o jsonpath={.spec.hostPath.path} $(kubectl get pvc -n $NS -o jsonpath={..volumeName}))
		rm -r "${volume:?}/folders/work"`)
	assert.Contains(d.T, d.runs("work -- test -e mine"), "has lost the folder's project")
	assert.Equal(d.T, "?? mine", d.status())
}

// waitsForGo prints a line before and after somebody has created /tmp/go.
const waitsForGo = `work --changes approve -- sh -c 'trap "echo interrupted; touch half; exit 0" INT; cat; echo before
	until [ -e /tmp/go ]; do sleep 0.1; done; echo after; echo $$ >>done'`

func survivesAKilledScript(d developer) {
	begins := func() int {
		// Under nohup the plugin would inherit that SIGHUP is ignored.
		cmd, first, _ := d.Begins(d.inShop(
			`work() { exec env --default-signal=HUP kubectl sandbox work -n $NS "$@"; }; ` + waitsForGo))
		require.Equal(d.T, "before", first)
		return cmd.Process.Pid
	}
	signals := func(name string, pid int) {
		d.Does(`kill -$1 $2; while grep -qv ') Z ' /proc/$2/stat; do sleep 0.1; done`, name, strconv.Itoa(pid))
	}
	signals("KILL", begins())
	signals("HUP", begins())
	d.inSandbox("touch /tmp/go")
	assert.Contains(d.T, d.fails("echo other | "+waitsForGo), "has got other input")
	assert.Equal(d.T, "before\nafter\n1", d.runs(waitsForGo+" 2>/dev/null; wc -l <done"))
	d.awaitsNoSandbox()

	signals("INT", begins())
	assert.Equal(d.T, "before\ninterrupted\n1", d.runs("work --changes approve 2>/dev/null || echo $?"))
	assert.Equal(d.T, "?? done", d.status(), "what was interrupted is not approved")
	assert.Contains(d.T, d.runs("work --changes reject"), "A  half")
	d.awaitsNoSandbox()

	cmd, _, _ := d.Begins(d.inShop(`exec kubectl sandbox work -n $NS -- sh -c 'echo before
		until [ -e /tmp/go ]; do sleep 0.1; done; head -c 40M /dev/zero; touch /tmp/done'`))
	signals("KILL", cmd.Process.Pid)
	d.inSandbox("touch /tmp/go; until [ -e /tmp/done ]; do sleep 0.1; done")
	assert.Contains(d.T, d.fails("work >/dev/null"), "The output lacks", "more output than is kept is not a success")
}

func keepsTheFilesOfALostProgram(d developer) {
	term := d.opensTerminal(`work -- sh -c 'touch first; echo ready-$?; exec sleep 1000'`)
	term.sees("ready-0")
	d.Does("kubectl delete pod -n $NS -l sandbox.omnia/volume,sandbox.omnia/uid!=sandbox-workspace")
	term.answers(`(?s)lost the program.*A  first.*Write these`, "yes")
	term.sees("exit 1")
	d.awaitsNoSandbox()

	term = d.opensTerminal(`work --keep 3h -- sh -c 'touch second; echo ready-$?; exec sleep 1000'`)
	term.sees("(?s)keeps running for 3h.*ready-0")
	term.killsPlugin()
	d.Does(`claim=$(kubectl get sbclaim -n $NS -o jsonpath={..metadata.name})
		left=$(( $(date +%s -d $(kubectl get sbclaim -n $NS $claim -o jsonpath={..keepUntil})) - $(date +%s) ))
		test $left -gt 10000 -a $left -le 10800
		kubectl patch agentruntime -n $NS work --type=merge -p '{"spec": {"sandbox": {"idleTimeout": "5s"}}}'
		echo '{"spec": {"keepUntil": "'$(date -u +%FT%TZ)'"}}' |
			kubectl create -f - --raw /apis/sandbox.omnia/v1alpha1/namespaces/$NS/sandboxclaims/$claim/touch`)
	d.awaitsNoSandbox()
	term = d.opensTerminal("work -- true")
	term.answers(`(?s)1 added.*Which one`, "1")
	term.answers(`(?s)A  second.*Write these`, "y")
	term.sees("exit 0")
	assert.Equal(d.T, "?? first\n?? second", d.status())
}
