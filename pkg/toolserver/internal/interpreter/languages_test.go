package interpreter

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// speaking returns an Interpreter whose code has this language.
func speaking(t *testing.T, language string) python {
	t.Helper()
	p := newPython(t)
	if !slices.Contains(p.Languages(), language) {
		t.Skip("this machine cannot run " + language)
	}
	p.request.Language = language
	return p
}

func TestBash_KeepsItsState_AndPrintsOnlyWhatTheCodeDoes(t *testing.T) {
	bash := speaking(t, "bash")
	for _, step := range [][2]string{
		{`x=6; declare -A map=([k]=v); times() { echo $((x * $1)); }; mkdir sub; cd sub`, ""},
		{`times 7; echo ${map[k]} ${PWD##*/}`, "42\nv sub\n"},
		{"cat <<'EOF'\n\ta 'b' \\n \"é!\" $x\nEOF", "\ta 'b' \\n \"é!\" $x\n"},
		{"cat; read -r line || echo no input\necho next", "no input\nnext\n"},
		{`sleep 600 &`, ""},
		{`kill -0 $! && printf alive`, "alive"},
		{`PS1=prompt; exec 3>three 4>four; echo kept >&4`, ""},
		{`cat four; (exit 3); echo $?`, "kept\n3\n"},
		{"set -euo pipefail; false || echo a; if false; then :; fi; y=$(false; echo b); echo $y", "a\nb\n"},
		{"exec >log 2>&1; echo hidden", ""},
		{`[[ $BASH_SOURCE == "$0" ]] && yes main$missing | head -1`, "main\n"},
		{"false; echo on; exit 0; echo never", "on\n"},
		{"#!/bin/bash\n# nothing", ""},
		{"wc -c <<<" + strings.Repeat("x", 1<<20), "1048577\n"},
	} {
		assert.Equal(t, outcome{stdout: step[1]}, bash.run(step[0]), "%.200s", step[0])
	}
}

func TestBash_AFailure_HasItsStatus_AndKeepsTheState(t *testing.T) {
	bash := speaking(t, "bash")
	bash.succeed("kept=yes")
	for code, status := range map[string]string{
		"false": "1", "no-such-program": "127", "if then": "2", "echo 'open": "2",
		"exit 3; echo never": "3",
		"f() { for i in 1 2; do exit 4; done; }; f\necho never": "4",
		"set -e\n(exit 5)\necho never":                          "5",
		"set -e; f() { false; echo never; }; f\necho never":     "1",
		"set -e; trap 'echo never' INT; false\necho never":      "1",
		"set -u; echo $missing\necho never":                     "1",
		": ${missing:?}\necho never":                            "1",
	} {
		out := bash.run(code)
		assert.Equal(t, "ExitStatus "+status, out.failure.Name+" "+out.failure.Value, code)
		assert.Empty(t, out.stdout, code)
		assert.Equal(t, outcome{stdout: "yes\n"}, bash.run("echo $kept"), code)
	}
	assert.Contains(t, bash.run("no-such-program").stderr, "no-such-program")
	assert.Equal(t, ErrorDied, bash.run("kill -KILL $$").failure.Name)
	assert.Equal(t, "\n", bash.succeed("echo $kept"))
}

func TestJavaScript_KeepsItsState_AndReturnsTheLastValue(t *testing.T) {
	js := speaking(t, "javascript")
	for _, step := range [][2]string{
		{`const x = 5; function times(n) { return x * n }`, ""},
		{`const x = await Promise.resolve(6)`, ""},
		{`times(7)`, "42"},
		{`10n ** 20n`, "100000000000000000000n"},
		{`null`, "null"},
		{`({a: {b: {c: {d: [1, "two"]}}}})`, "{ a: { b: { c: { d: [ 1, 'two' ] } } } }"},
		{"import fs, {\n existsSync as has } from 'fs'\nimport * as path from 'node:path'\nhas(path.sep)", "true"},
		{"fs.writeFileSync('a.mjs', `\nimport os from 'os'\nexport default os.EOL`)", ""},
		{`(await import("./a.mjs")).default`, `'\n'`},
		{`fs.writeFileSync("b.cjs", "Object.assign(exports, {late: 1})")`, ""},
		{`import { late } from "./b.cjs"; export const sum = late + require("./b.cjs").late; export { late }; sum`, "2"},
		{"export default function () { return 3 }\nexports.default()", "3"},
		{"module.exports = async function() {\nawait new Promise((done) => setTimeout(done)); return x\n}()", "6"},
		{`if (require.main === module) "main"`, "'main'"},
		{`path.dirname(require("url").fileURLToPath(import.meta.url)) === process.cwd()`, "true"},
		{`void require("net").createServer().listen(0, "127.0.0.1")`, ""},
		{`const process = 1, util = 2, emit = 3; process + util + emit`, "6"},
	} {
		assert.Equal(t, outcome{text: step[1]}, js.run(step[0]), step[0])
	}
	assert.Equal(t, "late\n", js.succeed(`void setTimeout(() => fs.stat(".", () => console.log("late")), 20)`))
	assert.Equal(t, 3_000_001, len(js.succeed(`console.log("x".repeat(3e6))`)))
	assert.Contains(t, js.run(`"x".repeat(9 << 20)`).stderr, "the limit is 8 MiB")
}

func TestJavaScript_AServer_AnswersBetweenCalls(t *testing.T) {
	js := speaking(t, "javascript")
	port := js.succeed(`const server = require("net").createServer((socket) => socket.end("hello"))
await require("events").once(server.listen(0, "127.0.0.1"), "listening"); server.address().port`)
	assert.Equal(t, "hello", js.readFrom(port))
}

func TestJavaScript_APackageThatWasMissing_IsFoundOnceItIsInstalled(t *testing.T) {
	js := speaking(t, "javascript")
	uses := []string{`require("late")`, `import late from "late"; late`}
	js.succeed(`const fs = require("fs"); fs.mkdirSync("node_modules")`)
	for _, code := range uses {
		assert.Contains(t, js.run(code).failure.Value, "Cannot find")
	}
	js.succeed(`fs.mkdirSync("node_modules/late"); fs.writeFileSync("node_modules/late/a.js", "module.exports = 1")
fs.writeFileSync("node_modules/late/package.json", '{"main": "a.js"}')`)
	for _, code := range uses {
		assert.Equal(t, outcome{text: "1"}, js.run(code), code)
	}
}

func TestJavaScript_AnError_IsReported_AndKeepsTheState(t *testing.T) {
	js := speaking(t, "javascript")
	js.succeed("let kept = 1")
	for code, traceback := range map[string]string{
		"\nnull.x":                    `^TypeError: .*\n    at code-\d+:2:6$`,
		"\nlet = = 1":                 `^SyntaxError: .*\n    at code-\d+:2$`,
		"import 'fs'\nlet = = 1":      `^SyntaxError: .*2:6\)$`,
		`import { absent } from "fs"`: "no export named absent",
		`process.exitCode = 2`:        "^ExitStatus: 2$",
		`throw "text"`:                "^Error: text$",
		`Promise.reject(new RangeError("late")); 1`:  "^RangeError: late",
		`setTimeout(() => { throw Error("timer") })`: "timer",
	} {
		assert.Regexp(t, traceback, js.run(code).failure.Traceback, code)
		assert.Equal(t, "1", js.succeed("kept"), code)
	}
	assert.Contains(t, js.run("process.exit(3)").failure.Value, "Node.js ended with exit code 3")
}

func TestTimeout_StopsOnlyItsOwnCode(t *testing.T) {
	for language, test := range map[string]struct {
		start, running string
		endless        []string
	}{
		"bash": {
			start:   `sleep 600 & earlier=$!`,
			running: `wait $later; kill -0 $earlier && ! kill -0 $later && printf true`,
			endless: []string{
				`sleep 600 & later=$!; f() { while :; do :; done; }; echo time is up; f; echo never`,
				"sh -c 'echo time is up; exec sleep 600'\necho never",
			},
		},
		"javascript": {
			start: `const { spawn, execSync } = require("child_process"), earlier = spawn("sleep", ["600"], { stdio: "ignore" })
earlier.unref()`,
			running: `await ended; earlier.kill(0) && !process.getActiveResourcesInfo().includes("Timeout")`,
			endless: []string{
				`var ended = require("events").once(spawn("sleep", ["600"]), "exit"); console.log("time is up"); for (;;);`,
				`setTimeout(console.log, 1, "time is up"); for (;;) await require("timers/promises").setTimeout(5)`,
				`execSync("echo time is up; exec sleep 600", { stdio: "inherit" }); console.log("never")`,
			},
		},
	} {
		t.Run(language, func(t *testing.T) {
			p := speaking(t, language)
			p.succeed(test.start)
			for _, code := range test.endless {
				out := p.run(code)
				assert.Equal(t, ErrorTimeout, out.failure.Name, "%s: %s", code, out.failure.Value)
				assert.Equal(t, "time is up\n", out.stdout, code)
				assert.Equal(t, "true", p.succeed(test.running), code)
			}
		})
	}
}

func TestEnv_AppliesToOneCall(t *testing.T) {
	for language, code := range map[string]string{
		"bash": `sh -c 'printf "%s\n" "$ONCE"'; exit`, "javascript": `console.log(process.env.ONCE ?? "")`,
	} {
		t.Run(language, func(t *testing.T) {
			p := speaking(t, language)
			with := p
			with.request.Env = map[string]string{"ONCE": "'$(false)\\\n"}
			assert.Equal(t, "'$(false)\\\n\n", with.succeed(code))
			assert.Equal(t, "\n", p.succeed(code))
		})
	}
}

func TestBash_AVariablesName_IsNeverRun(t *testing.T) {
	bash := speaking(t, "bash")
	bash.request.Env = map[string]string{"echo name; A": ""}
	out := bash.run("echo code")
	assert.Empty(t, out.stdout)
	assert.Contains(t, out.stderr, "envs has the name")
	assert.NotEmpty(t, out.failure.Name)
}

func TestContext_HasOneLanguage(t *testing.T) {
	p := speaking(t, "bash")
	p.succeed("x=default")
	own, err := p.CreateFor("Bash", "/")
	require.NoError(t, err)
	p.request = Request{Context: own.ID}
	assert.Equal(t, "/\n", p.succeed("echo $x$PWD"))
	assert.ErrorIs(t, p.Run(t.Context(), Request{Context: own.ID, Language: "js"}, nil), ErrLanguage)
	assert.ErrorIs(t, p.Run(t.Context(), Request{Language: "r"}, nil), ErrLanguage)

	p.runner.Env.Set("PATH", t.TempDir())
	assert.ErrorContains(t, p.Run(t.Context(), Request{Language: "ts"}, nil), "needs Node.js, and this image has no node")
}
