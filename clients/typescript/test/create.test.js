// What create, users and boot IDs do when the other side is busy or replaced, against a scripted server.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import { buffer } from "node:stream/consumers";
import { after, test } from "node:test";

import { Client, Sandbox } from "omnia-sandboxes";

const choices = { image: "registry.example.com/a:1", cpu: 1.5, memory: 2048, disk: "0.5Gi", network: false };
const confirmed = { image: "registry.example.com/a:1", cpu: "1500m", memory: "2Gi", disk: "512Mi", noNetwork: true };

const ok =
  (body = {}) =>
  (response) =>
    response.setHeader("Content-Type", "application/json").end(JSON.stringify(body));
const refusal =
  (code, reason, message = "refused") =>
  (response) => {
    response.writeHead(code, { "Omnia-Reason": reason }).end(JSON.stringify({ code, message }));
  };
const events =
  (messages, last = {}) =>
  (response) => {
    for (const message of [...messages.map((event) => ({ event })), last]) {
      const json = JSON.stringify(message);
      response.write(Buffer.of(message === last ? 2 : 0, 0, 0, 0, json.length));
      response.write(json);
    }
    response.end();
  };
const start = { start: { pid: 2 } };
const end = { end: { exitCode: 0 } };

let answers = [];
let requests = [];
const server = http.createServer(async (request, response) => {
  requests.push({ url: request.url, headers: request.headers, body: await buffer(request) });
  (answers.shift() ?? ok({ result: {} }))(response);
});
await once(server.listen(0, "127.0.0.1").unref(), "listening");
const client = new Client({ url: `http://127.0.0.1:${server.address().port}`, token: "t", namespace: "team" });
after(() => client.close());

function script(...next) {
  answers = next;
  requests = [];
}

function create(options, ...next) {
  script(...next);
  return Sandbox.create("agent", { client, ...options });
}

const routes = () => requests.map(({ url }) => url.split(/\/team\/|\?/)[0]);
const bodies = () => requests.map(({ body }) => JSON.parse(body));

test("a wrong option is named before any request", async () => {
  const wrong = {
    image: ["", "a b", 1],
    cpu: [0, -1, "two", "0.1m", true, NaN, Infinity],
    network: ["none", null],
    memory: [0, "2GB", "512", "512m", " 1Gi", "1e999999999"],
    disk: ["-1Gi", 0.5, null],
    sharedMemory: ["64"],
    failOnLoss: ["yes"],
    onProgress: ["log"],
    hosts: ["example.com", [1], null],
  };
  for (const [option, values] of Object.entries(wrong)) {
    for (const value of values) {
      await assert.rejects(create({ [option]: value }), {
        name: "TypeError",
        message: RegExp(`^${option} is .*: give`),
      });
      assert.deepEqual(routes(), []);
    }
  }
});

test("a quantity may be confirmed in another form", async () => {
  const sandbox = await create(choices, ok({ settings: confirmed }));
  assert.deepEqual(bodies()[0].settings, { ...confirmed, memory: "2048Mi", disk: "0.5Gi" });
  assert.match(sandbox.mcpUrl, /\?mustExist=true$/);
  await create({ cpu: "0.3", memory: "1.1Gi" }, ok({ settings: { cpu: "300m", memory: "1181116006400m" } }));
});

test("an empty list of hosts is sent, and must be confirmed", async () => {
  await assert.rejects(create({ hosts: [] }, ok()), /did not confirm hosts/);
  await create({ hosts: [] }, ok({ settings: { hosts: {} } }));
  assert.deepEqual(bodies()[0].settings, { hosts: { allow: [] } });
});

test("after setHosts, no call goes to a later sandbox with other hosts", async () => {
  const sandbox = await create({});
  script(ok({ claimUID: "a" }), ok({ claimUID: "a" }));
  await assert.rejects(sandbox.setHosts(), TypeError);
  await sandbox.setHosts(null);
  await sandbox.setHosts([]);
  assert.deepEqual(bodies(), [{ allow: ["*"] }, { allow: [] }]);
  assert.match(sandbox.mcpUrl, /\?mustExist=true$/);
  const wider = { hosts: { allow: ["example.com"] } };
  for (const settings of [undefined, wider]) {
    script(ok({ token: "t", claimUID: "b", settings }));
    await assert.rejects(sandbox.commands.run("true", { user: "root" }), { name: "Ended", message: /other hosts/ });
  }
  script(ok({ token: "t", claimUID: "a", settings: wider }), events([start, end]));
  assert.equal((await sandbox.commands.run("true")).exitCode, 0, "somebody else may change the list");
});

test("a setting that is not confirmed fails, and ends the sandbox of a random session", async () => {
  for (const name of Object.keys(confirmed)) {
    for (const other of [undefined, "1Gi"]) {
      const message = RegExp(`did not confirm ${name.replace("noN", "n")}`);
      await assert.rejects(create(choices, ok({ settings: { ...confirmed, [name]: other } })), message);
      assert.deepEqual(routes(), ["/api/acquire", "/api/end"]);
    }
  }
  await assert.rejects(create({ session: "s", network: false }, ok()), /did not confirm network/);
  assert.deepEqual(routes(), ["/api/acquire"]);
});

test("only create may make a sandbox and declare a mount", async () => {
  const mount = { mountRole: "r", mountId: "i", replacesSession: "o", delegation: "d" };
  const sandbox = await create({ session: "s", sandbox: "py", instance: "a", ...mount });
  await sandbox.call("tool");
  const route = "/team/agent/s/py?instance=a";
  const urls = requests.map(({ url }) => url);
  assert.deepEqual(urls, [`/api/acquire${route}`, `/mcp${route}`, `/mcp${route}&mustExist=true`]);
  const names = ["omnia-mount-role", "omnia-mount-id", "omnia-replaces-session", "x-omnia-delegation"];
  const sent = requests.map(({ headers }) => names.flatMap((name) => headers[name] ?? []));
  assert.deepEqual(sent, [Object.values(mount), Object.values(mount), []]);
});

test("kill leaves other instances alone", async () => {
  await (await create({ session: "s" })).kill();
  assert.equal(requests.at(-1).url, "/mcp/team/agent/s?instance=default");
});

test("a create that times out ends only a random session", async () => {
  for (const session of [undefined, "named"]) {
    await assert.rejects(
      create({ session, timeout: 0.3 }, (response) => response.flushHeaders()),
      { name: "NotReady" },
    );
    assert.equal(routes().includes("/api/end"), !session);
  }
});

test("a refusal has its type, and is not repeated", async () => {
  const sandbox = await create({});
  for (const { step, error, reason, retryAfter } of JSON.parse(readFileSync("../test/refusals.json"))) {
    const expected = { name: error, reason, retryAfter, message: /refused/ };
    const plain = (response) => response.writeHead(step.status, step.headers).end(step.body);
    const content = [{ type: "text", text: "refused" }];
    script(step.status ? plain : ok({ result: { isError: true, content, _meta: { "sandbox.omnia/reason": reason } } }));
    await assert.rejects(sandbox.call("tool"), expected);
    assert.deepEqual(routes(), ["/mcp"]);

    if (reason === "NotFound") continue; // A missing route of the API has the reason Unsupported.
    script(step.status ? plain : refusal(400, reason));
    await assert.rejects(sandbox.commands.run("true"), expected);
    assert.deepEqual(routes(), ["/api/acquire"]);
  }
});

test("failOnLoss needs a boot ID", async () => {
  await assert.rejects(create({ failOnLoss: true }), /lacks the header Omnia-Boot-Id/);
  assert.deepEqual(routes().slice(-2), ["/health", "/api/end"]);
});

test("with failOnLoss a broken command is never the tool's error", async () => {
  const gone = events([start], { error: { code: "not_found", message: "gone" } });
  const booted = (response) => response.writeHead(204, { "Omnia-Boot-Id": "first" }).end();
  const restarted = (response) => response.writeHead(410).end();
  const cases = { Lost: restarted, Ended: refusal(502, "SandboxEnded"), Interrupted: refusal(503, "NotReady") };
  for (const [name, health] of Object.entries(cases)) {
    const { commands } = await create({ failOnLoss: true }, ok(), ok({ result: {} }), ok({ token: "t" }), booted);
    script(gone, health);
    await assert.rejects(commands.run("true"), { name });
    assert.equal(requests.at(-1).url, "/health?bootID=first");
  }
});

test("it waits through a full queue and the death of a gateway", async () => {
  const heard = [];
  const breakOff = (response) => response.write("{", () => response.destroy());
  const options = { metadata: { a: "b" }, timeout: Infinity, onProgress: (text) => heard.push(text) };
  await create(options, refusal(429, "MaxWaiting", "full"), breakOff, refusal(503, "NotReady", "pulling; call again"));
  assert.deepEqual([heard[0], heard[2]], ["full", "pulling"]);
  assert.deepEqual(
    bodies().map((body) => body.waitSeconds),
    [2, 10, 10, 10],
  );
  assert.equal(new Set(requests.map(({ url }) => url)).size, 1);
});

test("a timeout says what the sandbox waited for", async () => {
  for (const [name, code, reason] of [
    ["Limit", 429, "MaxWaiting"],
    ["NotReady", 503, "NotReady"],
  ]) {
    const creating = create({ timeout: 1, session: "s" }, refusal(code, reason, "why"), () => {});
    await assert.rejects(creating, { name, message: /1 seconds: why/ });
  }
});

test("refusals have their types", async () => {
  const names = {
    ImageNotFound: "ImageNotFound",
    SettingNotPermitted: "Forbidden",
    FullRootNotAllowed: "Forbidden",
    MaxConcurrent: "Limit",
  };
  for (const [reason, name] of Object.entries(names)) {
    await assert.rejects(create(choices, refusal(403, reason)), { name, reason });
  }
});

test("a cancelled create ends its sandbox", async () => {
  const abort = new AbortController();
  await assert.rejects(
    create({ signal: abort.signal }, () => abort.abort()),
    { name: "AbortError" },
  );
  assert.deepEqual(routes(), ["/api/acquire", "/api/end", "/api/end"]);
});

test("a sandbox without the settings is not used", async () => {
  const sandbox = await create(choices, ok({ settings: confirmed }));
  const ended = { name: "Ended", message: /no longer has the image/ };
  for (const action of [() => sandbox.commands.run("true"), () => sandbox.call("tool")]) {
    script(ok({ token: "t" }));
    await assert.rejects(action(), ended);
    assert.deepEqual(routes(), ["/api/acquire"]);
  }
});

test("a user is sent only if it is confirmed", async () => {
  const user = "app";
  for (const info of [{ fullRoot: true }, { user }]) {
    const { commands } = await create({});
    script(ok({ token: "t", info }), events([start, end]), events([start, end]));
    await commands.run("true", { user });
    await commands.run("true");
    assert.deepEqual(
      requests.slice(1).map(({ url }) => url.split("?")[1] ?? ""),
      ["username=app", ""],
    );
  }
  for (const answer of [ok({ info: { user: "other" } }), ok({ token: "t" })]) {
    for (const action of [(s) => s.commands.run("true", { user }), (s) => s.files.read("a", { user })]) {
      const sandbox = await create({});
      script(answer);
      await assert.rejects(action(sandbox), { reason: "UserUnsupported", message: /class with fullRoot/ });
      assert.deepEqual(routes(), ["/api/acquire"]);
    }
  }
});

test("without a tool server, only the image's own tools work", async () => {
  const sandbox = await create({});
  script(refusal(422, "NoToolServer"));
  await assert.rejects(sandbox.commands.run("true"), { reason: "NoToolServer" });
  await sandbox.call("tool");
  assert.deepEqual(routes(), ["/api/acquire", "/mcp"]);
});

test("a gap in the output is an error if more than the default is kept", async () => {
  const broken = [events([start]), ok({ state: "Running" }), events([{ start: { pid: 2, missed: 7 } }, end])];
  const { commands } = await create({});
  script(ok({ token: "t" }), ...broken);
  const running = commands.run("yes", { timeout: 0, maxOutputBytes: 10 << 20 });
  await assert.rejects(running, { name: "Interrupted", message: /7 bytes/ });
  script(...broken);
  assert.equal((await commands.run("yes", { timeout: 0, maxOutputBytes: 1 << 20 })).truncated, true);
});

test("a sandbox that is ending interrupts a command", async () => {
  const { commands } = await create({});
  script(ok({ token: "t" }), events([], { error: { code: "unavailable", message: "ending" } }));
  await assert.rejects(commands.run("true"), { name: "Interrupted" });
});

test("killAll needs metadata, and goes on after an error", async () => {
  for (const metadata of [{}, undefined, "run=1", { run: undefined }]) {
    await assert.rejects(Sandbox.killAll("agent", { client, metadata }), { message: /^metadata is/ });
  }
  const items = Array.from({ length: 20 }, (_, i) => ({ handle: "a/b", state: "Running", sessionID: `s${i}` }));
  script(ok({ items }), refusal(403, "Forbidden"));
  await assert.rejects(Sandbox.killAll("agent", { client, metadata: { run: "1" } }), { name: "Forbidden" });
  const ended = items.map(({ sessionID }) => `/api/end/team/agent/${sessionID}/a?instance=b`);
  assert.deepEqual(new Set(requests.slice(1).map(({ url }) => url)), new Set(ended));
});
