// Clients against the real gateway that test/clients provides, with its kubeconfig and the plugin.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";

import { Client, Forbidden, Sandbox } from "omnia-sandboxes";

const { OMNIA_SANDBOX_GATEWAY: url, OMNIA_SANDBOX_TOKEN: token, OMNIA_SANDBOX_NAMESPACE: namespace } = process.env;
const local = fs.mkdtempSync(`${tmpdir()}/client-`);
after(() => fs.rmSync(local, { recursive: true }));

function setVariable(t, name, value) {
  const before = process.env[name];
  process.env[name] = value;
  t.after(() => (process.env[name] = before));
}

async function greet(client) {
  const sandbox = await Sandbox.create("agent", { client });
  const { stdout } = await sandbox.commands.run("printf hello");
  await sandbox.kill();
  return stdout;
}

/** Makes a shell script the only program on the PATH. */
function onlyProgram(t, name, script) {
  const folder = fs.mkdtempSync(`${local}/path-`);
  fs.writeFileSync(`${folder}/${name}`, `#!/bin/sh\n${script}`, { mode: 0o755 });
  setVariable(t, "PATH", folder);
}

/** Waits until nothing listens at a URL. */
async function untilClosed(address) {
  const isOpen = () =>
    fetch(address).then(
      (response) => response.arrayBuffer(),
      () => false,
    );
  while (await isOpen()) await sleep(20);
}

test("a client's own settings win over the environment", async (t) => {
  for (const name of ["GATEWAY", "TOKEN", "TOKEN_FILE", "NAMESPACE"]) setVariable(t, `OMNIA_SANDBOX_${name}`, "/wrong");
  const tokenFile = `${local}/token`;
  fs.writeFileSync(tokenFile, `${token}\n`);
  for (const credential of [{ token }, { token: () => token }, { tokenFile }]) {
    assert.equal(await greet(new Client({ url, namespace, ...credential })), "hello");
  }
});

test("wrong settings are named", async () => {
  assert.throws(() => new Client({ token, tokenFile: "file" }), /either token or tokenFile/);
  assert.throws(() => new Client({ gateway: url }), /"gateway" is not known/);
  await assert.rejects(greet({ url }), /client is not a Client/);
  for (const [options, message] of [
    [{ url: "host:80" }, /the Client's url is "host:80"/],
    [{ token: "" }, /give a token/],
    [{ tokenFile: `${local}/missing` }, /reading tokenFile/],
    [{ url: url.replace("http", "https"), caFile: `${local}/missing` }, /reading caFile/],
    [{ url: url.replace("http", "https"), caFile: "package.json" }, /has no certificate/],
  ]) {
    await assert.rejects(greet(new Client(options)), { reason: "Configuration", message });
  }
});

test("the token file is read for every call", async () => {
  const tokenFile = `${local}/rotated`;
  const client = new Client({ tokenFile });
  fs.writeFileSync(tokenFile, "wrong\n");
  await assert.rejects(Sandbox.create("agent", { client }), Forbidden);
  fs.writeFileSync(tokenFile, `${token}\n`);
  await using sandbox = await Sandbox.create("agent", { client });
  assert.deepEqual(sandbox.mcpHeaders(), { Authorization: `Bearer ${token}` });
});

const inPod = fs.existsSync("/var/run/secrets/kubernetes.io/serviceaccount/namespace");
test("outside a pod, the namespace is the token's", { skip: inPod }, async (t) => {
  setVariable(t, "OMNIA_SANDBOX_NAMESPACE", "");
  // The gateway does not know this token, so the namespace shows only in the request.
  const claims = Buffer.from('{"sub": "system:serviceaccount:token:a"}').toString("base64url");
  const { mock } = t.mock.method(http, "request");
  await assert.rejects(Sandbox.list("agent", { client: new Client({ token: `a.${claims}.b` }) }), Forbidden);
  assert.equal(mock.calls[0].arguments[0], `${url}/api/search/token/agent`);
  await assert.rejects(greet(new Client({ token: "opaque" })), /OMNIA_SANDBOX_NAMESPACE/);
});

test("closing one client leaves the others", async () => {
  const [closed, open] = [new Client(), new Client()];
  const sandbox = await Sandbox.create("agent", { client: closed });
  closed[Symbol.dispose]();
  await assert.rejects(sandbox.commands.run("true"), { reason: "Configuration", message: /closed/ });
  assert.deepEqual([await greet(open), await greet()], ["hello", "hello"]);
});

test("two clients have a credential each", async () => {
  const [good, bad] = await Promise.allSettled([greet(new Client()), greet(new Client({ token: "wrong" }))]);
  assert.equal(good.value, "hello");
  assert.ok(bad.reason instanceof Forbidden, bad.reason);
  await assert.rejects(Sandbox.list("agent", { client: new Client({ token: "wrong" }) }), Forbidden);
});

test("only the client with caFile trusts a private authority", async (t) => {
  const [key, caFile] = [`${local}/tls.key`, `${local}/tls.crt`];
  const request = "req -x509 -nodes -newkey rsa:2048 -subj /CN=test -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", [...request.split(" "), "-keyout", key, "-out", caFile], { stdio: "pipe" });
  const proxy = tls.createServer({ key: fs.readFileSync(key), cert: fs.readFileSync(caFile) }, (socket) => {
    const gateway = net.connect(Number(new URL(url).port), new URL(url).hostname);
    socket.on("close", () => gateway.destroy()).on("error", () => {});
    socket.pipe(gateway.on("error", () => socket.destroy())).pipe(socket);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const secure = `https://127.0.0.1:${proxy.address().port}`;
  const client = new Client({ url: secure, caFile });
  t.after(() => {
    client.close();
    proxy.close();
  });
  assert.equal(await greet(client), "hello");
  await assert.rejects(greet(new Client({ url: secure })), { reason: "Configuration", message: /caFile/ });
});

test("fromKubeconfig needs no variable, and close ends the plugin", async (t) => {
  for (const name of ["GATEWAY", "TOKEN", "NAMESPACE"]) setVariable(t, `OMNIA_SANDBOX_${name}`, "");
  const client = await Client.fromKubeconfig({ namespace });
  const sandbox = await Sandbox.create("agent", { client });
  await sandbox.files.write("file", "hello");
  assert.equal((await sandbox.commands.run("cat file")).stdout, "hello");
  await sandbox.kill();
  client.close();
  await untilClosed(sandbox.mcpUrl);
});

test("the plugin survives Ctrl-C, and ends with a program that does not close it", async () => {
  const program = `import { Client, Sandbox } from "omnia-sandboxes";
    const client = await Client.fromKubeconfig({ namespace: "${namespace}" });
    const sandbox = await Sandbox.create("agent", { client });
    const running = setInterval(() => {}, 1000);
    process.on("SIGINT", () => sandbox.kill().then(() => clearInterval(running)));
    console.log(sandbox.mcpUrl);`;
  const options = { detached: true, stdio: ["ignore", "pipe", "inherit"] };
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], options);
  const [address] = await once(child.stdout, "data");
  process.kill(-child.pid, "SIGINT");
  assert.deepEqual(await once(child, "exit"), [0, null]);
  await untilClosed(String(address).trim());
});

test("the plugin's complaint is the message", async () => {
  await assert.rejects(Client.fromKubeconfig({ context: "absent" }), { reason: "Configuration", message: /absent/ });
});

test("kubectl runs the plugin if that is not on the PATH", async (t) => {
  onlyProgram(t, "kubectl", 'echo "$@" >&2; exit 3');
  const message = /\(3\): sandbox mcp --listen 127.0.0.1:0 --attached --kubeconfig k --context c --namespace n/;
  await assert.rejects(Client.fromKubeconfig({ kubeconfig: "k", context: "c", namespace: "n" }), { message });
});

for (const [situation, name, script, message] of [
  ["is missing", "other", "", /put kubectl-sandbox on the PATH/],
  ["prints something else", "kubectl-sandbox", "echo hello; read -r line", /did not print its address/],
]) {
  test(`a plugin that ${situation} is a Configuration error`, async (t) => {
    onlyProgram(t, name, script);
    await assert.rejects(Client.fromKubeconfig(), { reason: "Configuration", message });
  });
}

test("a plugin that has ended is named by the next call", async (t) => {
  onlyProgram(t, "kubectl-sandbox", `echo '{"url": "${url}", "token": "${token}", "namespace": "${namespace}"}'`);
  const client = await Client.fromKubeconfig();
  const untilItFails = async () => {
    for (;;) await greet(client);
  };
  await assert.rejects(untilItFails(), { reason: "Configuration", message: /has ended \(0\)/ });
});
