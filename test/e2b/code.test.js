// The unmodified @e2b/code-interpreter, against an image with IPython, pandas and matplotlib.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Sandbox, TimeoutError } from "@e2b/code-interpreter";

const sandbox = await Sandbox.create({ envs: { OWN: "value" }, timeoutMs: 900_000, requestTimeoutMs: 120_000 });
const run = (code, options) => sandbox.runCode(code, { timeoutMs: 120_000, ...options });
after(() => sandbox.kill());

test("state, output and the last expression", async () => {
  const printed = [];
  const first = await run("import os, sys; x = 20; print('é'); print('err', file=sys.stderr)", {
    onStdout: ({ line }) => printed.push(line),
  });
  assert.deepEqual([first.logs.stdout.join(""), first.logs.stderr.join(""), printed.join("")], ["é\n", "err\n", "é\n"]);
  assert.equal((await run("x + 22")).text, "42");
  assert.equal((await run("os.environ['OWN'] + os.environ['ONCE']", { envs: { ONCE: "!" } })).text, "value!");
  assert.equal((await run("'ONCE' in os.environ")).text, "False");
});

test("IPython's syntax, with the image's PATH", async () => {
  assert.match((await run("!which python3")).logs.stdout.join(""), /^\/opt\/python\/bin\/python3/);
  assert.equal((await sandbox.commands.run("which python3")).stdout, "/opt/python/bin/python3\n");
});

test("code has E2B's variables", async () => {
  assert.equal((await run(`os.environ['E2B_SANDBOX_ID'] == '${sandbox.sandboxId}'`)).text, "True");
});

test("an error has a traceback", async () => {
  const { error } = await run("def half(n):\n    return n / 0\nhalf(1)");
  assert.deepEqual([error.name, error.value], ["ZeroDivisionError", "division by zero"]);
  assert.match(error.traceback, /half/);
});

test("a table is HTML, and a figure PNG", async () => {
  const table = await run("import pandas as pd; frame = pd.DataFrame({'a': [1, 2]}); frame");
  assert.match(table.results[0].html, /<table/);
  const figure = await run("import matplotlib.pyplot as plt; frame.plot(); plt.show()");
  assert.deepEqual(
    figure.results.map(({ png }) => Buffer.from(png, "base64").toString("latin1", 1, 4)),
    ["PNG"],
  );
});

test("a string has no quotes, a dict has json, and other types are in extra", async () => {
  assert.equal((await run('"hi"')).text, "hi");
  const dict = await run("import numpy as np; {'a': np.arange(2), 'b': [np.float32('nan'), np.int64(1)]}");
  assert.deepEqual(dict.results[0].json, { a: [0, 1], b: [null, 1] });
  const shown = await run("display({'application/vnd.example+json': {'a': 1}}, raw=True); display([1])");
  assert.deepEqual(shown.results[0].extra, { "application/vnd.example+json": { a: 1 } });
  assert.deepEqual([shown.results[1].json, shown.results[1].extra], [[1], {}]);
});

test("a table has data, unless that is too large", async () => {
  const table = await run(`pd.DataFrame({
    'z': [1.5, np.inf], 'when': pd.to_datetime(['2020-01-02', None]), 'n': pd.array([1, None], dtype='Int64'),
    'span': pd.to_timedelta([1, None], unit='D'), ('a', 1): ['x', None]})`);
  assert.deepEqual(Object.entries(table.results[0].data), [
    ["z", [1.5, null]],
    ["when", ["2020-01-02T00:00:00", null]],
    ["n", [1, null]],
    ["span", ["1 days 00:00:00", null]],
    ["('a', 1)", ["x", null]],
  ]);
  const large = await run("pd.DataFrame({'a': ['x' * 1000] * 100_000})");
  assert.equal(large.results[0].data, undefined);
  assert.match(large.results[0].html, /<table/);
  assert.match(large.logs.stderr.join(""), /'data' of a result was left out/);
});

test("an exception's value may be as large as a result", async () => {
  assert.equal((await run("raise ValueError('x' * 2_000_000)")).error.value.length, 2_000_000);
});

test("a timeout interrupts the code, and keeps the context", async () => {
  await assert.rejects(run("while True: pass", { timeoutMs: 500 }), TimeoutError);
  assert.equal((await run("x")).text, "20");
});

test("contexts", async () => {
  const context = await sandbox.createCodeContext({ cwd: "/tmp" });
  assert.equal((await run("import os; y = os.getcwd(); y", { context })).text, "/tmp");
  assert.equal((await run("y")).error.name, "NameError");
  await sandbox.restartCodeContext(context);
  assert.equal((await run("y", { context })).error.name, "NameError");
  assert.deepEqual(
    (await sandbox.listCodeContexts()).map(({ id }) => id),
    ["default", context.id],
  );
  await sandbox.removeCodeContext(context);
  await assert.rejects(run("1", { context }), /no such context/);
});

test("a context that died says so", async () => {
  assert.match((await run("os._exit(3)")).error.value, /exit code 3, and the context's variables are gone/);
  assert.equal((await run("1 + 1")).text, "2");
});

test("a sandbox that died says so", async () => {
  await assert.rejects(sandbox.commands.run("echo begun; kill -QUIT 1; sleep 600"), /sandbox was restarted/);
  await assert.rejects(run("x"), /sandbox was restarted.*has not run/);
  assert.match((await run("x")).logs.stderr[0], /sandbox was restarted/);
  assert.deepEqual((await run("1")).logs.stderr, []);
});

test("other languages are refused", async () => {
  assert.match((await run("1", { language: "r" })).error.value, /not supported/);
  await assert.rejects(sandbox.createCodeContext({ language: "r" }), /not supported/);
});

test("code says that its sandbox was killed", async () => {
  const killed = await Sandbox.create({ requestTimeoutMs: 120_000 });
  let killing;
  const onStdout = () => void (killing ??= killed.kill());
  const running = killed.runCode("import time; print('begun'); time.sleep(600)", { onStdout, timeoutMs: 120_000 });
  await assert.rejects(running, /sandbox was killed/);
  await killing;
});

test("a server of the event loop answers between calls", async () => {
  const serve =
    "import asyncio\nserver = await asyncio.start_server(lambda _, w: w.write(b'hi\\n'), '127.0.0.1', 8123)";
  assert.equal((await run(serve)).error, undefined);
  assert.equal((await sandbox.commands.run("head -n 1 </dev/tcp/127.0.0.1/8123")).stdout, "hi\n");
});
