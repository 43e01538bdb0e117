package interpreter

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func newPythonWithoutIPython(t *testing.T) python {
	t.Helper()
	p := newPython(t)
	p.runner.Env.Set("PYTHONPATH", p.runner.Files.Workdir)
	p.succeed("open('sitecustomize.py', 'w').write('import sys; sys.modules[\"IPython\"] = None')")
	p.List()[0].Restart()
	return p
}

func TestNotebookSyntax_WithoutIPython_Runs(t *testing.T) {
	p := newPythonWithoutIPython(t)
	for _, c := range []struct{ code, want string }{
		{"!echo hello", `hello\n`},
		{"print(1, end='')\r\n!echo 2\r\nprint(3)", `12\n3\n`},
		{"!echo \"it's\" '('\n!echo next", `it's \(\nnext\n`},
		{"for i in range(2):\n    # a comment's quote\n    !echo {i + 1:02} $i\n", `01 0\n02 1\n`},
		{"def f(word):\n\t!echo $word\nf('local')", `local\n`},
		{"!echo a \\\n  b\n1", `a b\n1`},
		{"!V=shell; echo $V ${V} '$i' {{i}} {missing} x{2}", `shell shell \$i {i} {missing} x\{2}\n`},
		{`!echo '{"a": {"b": 1}}' | awk '{print}' | awk '{print $2, $3}'`, `{"b": 1}}\n`},
		{"words = ['a', 'b']\n!echo {\" \".join(words)} {1+1} {1,2} \"it's $i\"", `a b 2 1 2 it's 1\n`},
		{`!echo '{"a": 1}' '{"a":1}' '{"a":10}'`, `{"a": 1} {"a":1} {"a":10}\n`},
		{"import os\nos.chdir('/usr')\n%cd -q /\n%cd -\n%cd -q {os.environ['PYTHONPATH']}", `/usr\n`},
		{"!exit 3\n_exit_code", `3`},
		{"lines = !echo a; echo b\nlines", `\['a', 'b'\]`},
		{"a, b = !echo 1; echo 2\nb", `'2'`},
		{"%matplotlib inline\n%config InlineBackend.figure_format = 'retina'", ``},
		{"%mkdir 'a b'\n%cd 'a b'\nhere = %pwd\n%cd -q -\nhere", `/.*/a b\n'/.*/a b'`},
		{"%env A=b c\n%env B d\n!echo $A $B\n%env A", `env: A=b c\nenv: B=d\nb c d\n'b c'`},
		{"%time x = 6\ny = %time x * 7\ny", `(CPU times: .*\nWall time: .*\n){2}42`},
		{"\n%%time\n!echo in\nimport asyncio\nawait asyncio.sleep(0, 5)", `in\nCPU times: .*\nWall time: .*\n5`},
		{"%timeit -n 2 -r3 x + 1", `.* per loop \(mean of 3 runs, 2 loops each\)\n`},
		{"%%timeit -n1 -r1 z = 1\nz + x", `.* per loop .*\n`},
		{"%%bash\nfor i in {1..2}; do\n  echo $i\ndone", `1\n2\n`},
		{"%%writefile script.py\nimport sys\n# {x} $x", `Writing script.py\n`},
		{"%%writefile -a script.py\ngiven = sys.argv[1:]", `Appending to script.py\n`},
		{"%cat script.py\n%run script.py {x}\ngiven", `import sys\n# {x} \$x\ngiven = .*\n\['6'\]`},
		{"\n# a comment\n    if True:\n        !echo indented\n    '''a\n    b'''\n  ", `indented\n'a\\nb'`},
		// What only looks like a notebook's syntax stays Python, also beside the real one.
		{"!true\n'''\n!echo no\n%cd /\nx = !no\n'''", `'\\n!echo no\\n%cd /\\nx = !no\\n'`},
		{"!true\nf'''{x}\n!no\n'''", `'6\\n!no\\n'`},
		{"!true\nenv = 4\n(x\n%env\n!= 2, x \\\n%env)", `\(False, 2\)`},
		{"!true\nx %= 4\npip = x\npip != 2", `False`},
	} {
		assert.Regexp(t, "^"+c.want+"$", p.succeed(c.code), c.code)
	}
}

func TestNotebookSyntax_WithoutIPython_ErrorsNameTheirLine(t *testing.T) {
	p := newPythonWithoutIPython(t)
	const remedy = ".* needs IPython.*%pip install ipython"
	for code, want := range map[string]string{
		"!echo a \\\n b\n\n1 / 0":              `line 4, in <module>\n +1 / 0\n.*ZeroDivisionError`,
		"\n  x = '\f'\n  1 / 0":                `line 3, in <module>\n +1 / 0\n`,
		"%%time\nx = 1\n1 / 0":                 `line 3, in <module>\n +1 / 0\n`,
		"x = 1\n%time 1 / 0":                   `line 2, in <module>\n +%time 1 / 0\n`,
		"!true\nif x\n":                        `line 2\n +if x\n.*SyntaxError`,
		"!true\nx = (\n":                       `line 2\n.*SyntaxError`,
		"%%bash\nexit 3":                       `CalledProcessError.*exit status 3`,
		"%%writefile":                          `takes the name of one file`,
		"x = 1\n%%bash\ntrue":                  `line 2\n.*%%bash must be the first line`,
		"print('ran')\n%load_ext autoreload\n": `line 2\n.*%load_ext` + remedy,
		"%%capture\nprint('ran')":              `line 1\n.*%%capture` + remedy,
		"len?":                                 `line 1\n` + remedy,
	} {
		out := p.run(code)
		assert.Regexp(t, "(?s)"+want, out.failure.Traceback, code)
		assert.NotRegexp(t, "sandbox_kernel|During handling", out.failure.Traceback, code)
		assert.NotContains(t, out.stdout, "ran", code)
	}
}
