// Connections and streams, against a server in the test that fails in ways that the real gateway rarely does.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";

import { Client, Sandbox } from "omnia-sandboxes";

const run = "/process.Process/Run";
const start = { event: { start: { pid: 1 } } };
const end = { event: { end: { exitCode: 0 } } };
const output = { event: { data: { stdout: "aGk=" } } };

function frame(message, flags = 0) {
  const json = Buffer.from(JSON.stringify(message));
  const header = Buffer.of(flags, 0, 0, 0, 0);
  header.writeUInt32BE(json.length, 1);
  return Buffer.concat([header, json]);
}

const stream =
  (messages, last = {}) =>
  (response) => {
    response.end(Buffer.concat([...messages.map((message) => frame(message)), frame(last, 2)]));
  };
const json =
  (body, status = 200, headers = {}) =>
  (response) => {
    response.writeHead(status, { "Content-Type": "application/json", ...headers }).end(JSON.stringify(body));
  };
const hangUp = (response) => response.socket.destroy();

/** Returns a sandbox at a server that gives these answers first, and then the usual ones. */
async function serve(t) {
  const seen = { answers: [], paths: [], bodies: [], sockets: [], urls: [] };
  const usual = { mcp: json({ result: {} }), api: json({ token: "t" }), "process.Process": stream([start, end]) };
  const server = http.createServer(async (request, response) => {
    const { pathname } = new URL(request.url, "http://gateway");
    const route = pathname.split("/")[1];
    seen.paths.push(["mcp", "api"].includes(route) ? route : pathname);
    seen.urls.push(request.url);
    seen.bodies.push(await buffer(request));
    (seen.answers.shift() ?? usual[route] ?? json({ entries: [] }))(response);
  });
  server.on("connection", (socket) => seen.sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = new Client({ url: `http://127.0.0.1:${server.address().port}`, token: "t", namespace: "n" });
  t.after(() => {
    client.close();
    server.close();
  });
  const sandbox = await Sandbox.create("agent", { client });
  await sandbox.commands.run("true");
  seen.paths.length = 0;
  seen.bodies.length = 0;
  return { sandbox, ...seen };
}

test("all kinds of calls share one connection", async (t) => {
  const { sandbox, paths, sockets } = await serve(t);
  t.mock.method(http.globalAgent, "addRequest", () => assert.fail("the global agent may be a proxy"));
  await sandbox.commands.run("true");
  await sandbox.files.write("a", "b");
  await sandbox.files.read("a");
  await sandbox.files.list();
  await sandbox.files.remove("a");
  await sandbox.call("tool");
  const service = "/filesystem.Filesystem";
  assert.deepEqual(paths, [run, "/files", "/files", `${service}/List`, `${service}/Delete`, "mcp"]);
  assert.equal(sockets.length, 1);
});

for (const close of ["destroy", "resetAndDestroy"]) {
  test(`a connection that the server has just closed by ${close} is not used`, async (t) => {
    const { sandbox, paths, sockets } = await serve(t);
    for (let i = 0; i < 20; i++) {
      sockets.at(-1)[close]();
      assert.equal((await sandbox.commands.run("true")).exitCode, 0);
    }
    assert.equal(paths.length, 20);
  });
}

test("after a hang-up, only a request that is safe to repeat is sent again", async (t) => {
  const { sandbox, answers, paths } = await serve(t);
  const { commands, files } = sandbox;
  const calls = [() => commands.run("x"), () => files.write("a", ""), () => files.remove("a"), () => sandbox.call("x")];
  for (const action of calls) {
    await files.list();
    paths.length = 0;
    answers.push(hangUp);
    await assert.rejects(action(), { name: "Interrupted" });
    assert.equal(paths.length, 1, String(action));
  }
  await sandbox.suspend(); // The next command needs a new token.
  paths.length = 0;
  answers.push(hangUp);
  await commands.run("true");
  assert.deepEqual(paths, ["api", "api", run]);
});

test("a stale token is renewed, and a large request is not risked on one", async (t) => {
  const { sandbox, answers, paths } = await serve(t);
  answers.push(json({ message: "no" }, 502, { "Omnia-Reason": "Suspended" }));
  await sandbox.commands.run("cat", { stdin: "x" });
  await sandbox.commands.run("cat", { stdin: "x".repeat(1 << 20) });
  assert.deepEqual(paths, [run, "api", run, "api", run]);
});

test("calls at once share a token", async (t) => {
  const { sandbox, paths } = await serve(t);
  await sandbox.suspend();
  await Promise.all([1, 2, 3].map(() => sandbox.commands.run("true")));
  assert.deepEqual(paths, ["api", "api", run, run, run]);
});

test("a redirect is not followed", async (t) => {
  const { sandbox, answers, paths } = await serve(t);
  answers.push(json("", 307, { Location: "/elsewhere" }));
  await assert.rejects(sandbox.commands.run("true"), { reason: "ProtocolError" });
  assert.deepEqual(paths, [run]);
});

test("a command's request has its input, and asks for a tail only with a limit and no callback", async (t) => {
  const { sandbox, bodies } = await serve(t);
  await sandbox.commands.run("cat", { stdin: "é", envs: { PORT: 80, UNSET: undefined }, timeout: null });
  await sandbox.commands.run("cat", { envs: { PORT: 80 }, maxOutputBytes: 1 << 20 });
  await sandbox.commands.run(["sleep", 1], { timeout: 2, onStderr: () => {} });
  const shell = { process: { cmd: "", args: ["-c", "cat"], envs: { PORT: "80" } }, timeoutMs: 1_800_000 };
  const direct = { process: { cmd: "sleep", args: ["1"], envs: {} }, timeoutMs: 2000, tailBytes: 0 };
  assert.deepEqual(bodies.map(String), [
    `${frame({ ...shell, tailBytes: 0 })}é`,
    `${frame({ ...shell, tailBytes: 1 << 20 })}`,
    `${frame(direct)}`,
  ]);
});

test("an error is the tool's before the command has started, and an interruption after", async (t) => {
  const { sandbox, answers } = await serve(t);
  const failure = { error: { code: "resource_exhausted", message: "why" } };
  answers.push(stream([], failure), stream([start], failure), stream([start]));
  await assert.rejects(sandbox.commands.run("x"), { name: "ToolError", reason: "ToolError", message: "why" });
  await assert.rejects(sandbox.commands.run("x"), { name: "Interrupted", message: "why" });
  await assert.rejects(sandbox.commands.run("x"), { name: "Interrupted", message: /ended early/ });
});

test("a break after the end does not lose the result", async (t) => {
  const { sandbox, answers } = await serve(t);
  answers.push((response) => response.end(Buffer.concat([frame(start), frame(end)])));
  assert.equal((await sandbox.commands.run("x")).exitCode, 0);
});

test("an abort after the whole response has arrived rejects only the call", async (t) => {
  const { sandbox, answers } = await serve(t);
  const abort = new AbortController();
  answers.push((response) => response.end('{"type":"stdout","text":"a"}\n{"type":"stdout","text":"b"}\n'));
  const options = { signal: abort.signal, onStdout: () => abort.abort() };
  await assert.rejects(sandbox.runCode("x", options), { name: "AbortError" });
});

test("options may be getters, and a missing path is not a name", async (t) => {
  const { sandbox, bodies, urls } = await serve(t);
  await sandbox.commands.run(
    "x",
    new (class {
      get cwd() {
        return "/safe";
      }
    })(),
  );
  assert.match(String(bodies[0]), /"cwd":"\/safe"/);
  await sandbox.files.write(undefined, "x");
  assert.doesNotMatch(urls.at(-1), /path/);
});

test("the notice has the loss, and then the report of memory", async (t) => {
  const { sandbox, answers } = await serve(t);
  answers.push(
    stream([
      { ...start, notice: "Lost." },
      { event: { end: { exitCode: 137, outOfMemory: true, notice: "Killed." } } },
    ]),
  );
  const { notice, outOfMemory } = await sandbox.commands.run("x");
  assert.deepEqual([notice, outOfMemory], ["Lost. Killed.", true]);
});

test("a command is given up two minutes after its timeout", async (t) => {
  const { sandbox, answers } = await serve(t);
  const { mock } = t.mock.method(globalThis, "setTimeout");
  const deadlines = () => mock.calls.map((call) => call.arguments).filter(([, ms]) => ms > 120_000);
  for (const timeout of [0, undefined]) await sandbox.commands.run("x", { timeout });
  answers.push((response) => response.write(Buffer.concat([frame(start), frame(output)])));
  const expire = () => deadlines().at(-1)[0]();
  await assert.rejects(sandbox.commands.run("x", { timeout: 5, onStdout: expire }), /Interrupted: .*timed out/);
  assert.deepEqual(
    deadlines().map(([, ms]) => ms),
    [1_920_000, 125_000],
  );
});

test("a command with no timeout outlasts a broken connection", async (t) => {
  const { sandbox, answers, paths } = await serve(t);
  answers.push(stream([start]), json({ state: "Running" }), stream([start, output, end]));
  assert.equal((await sandbox.commands.run("x", { timeout: 0 })).stdout, "hi");
  assert.deepEqual(paths, ["/process.Process/Start", "api", "/process.Process/Connect"]);
});

test("a read is repeated, has a deadline, and stops at maxBytes", async (t) => {
  const { sandbox, answers } = await serve(t);
  const unannounced = (response) => response.write("123456", () => response.end());
  answers.push((response) => response.write("1", () => response.destroy()), unannounced);
  assert.equal(await sandbox.files.read("a"), "123456");
  answers.push(unannounced);
  await assert.rejects(sandbox.files.read("a", { maxBytes: 5 }), { reason: "TooLarge" });
  answers.push((response) => response.flushHeaders());
  await assert.rejects(sandbox.files.read("a", { timeout: 0.3 }), { name: "Interrupted", message: /timed out/ });
});

test("a file that is announced as too large is not read", async (t) => {
  const { sandbox, answers } = await serve(t);
  answers.push((response) => response.writeHead(200, { "Content-Length": 2 ** 40 }).flushHeaders());
  await assert.rejects(sandbox.files.read("a"), { reason: "TooLarge" });
});
