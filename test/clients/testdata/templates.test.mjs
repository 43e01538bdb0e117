// Builds of Dockerfiles from IMAGE. templates.py also has the cases that are the server's alone.
import assert from "node:assert/strict";
import { execFileSync, execSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { tmpdir } from "node:os";
import { test } from "node:test";

import { BuildFailed, Client, NotReady, Sandbox } from "../../../clients/typescript/index.js";

const runtime = "my-agent";
const from = `FROM ${process.env.IMAGE}`;
const tree = fs.readFileSync("clients/test/build-context/tree.sh", "utf8");

/** Returns a folder with a Dockerfile, in which a script has run. */
function folderWith(t, steps, script = "true") {
  const folder = fs.mkdtempSync(`${tmpdir()}/build-`);
  t.after(() => fs.rmSync(folder, { recursive: true }));
  fs.writeFileSync(`${folder}/Dockerfile`, `${from}\n${steps}\n`);
  execSync(script, { cwd: folder });
  return folder;
}

/** Runs a command in a new sandbox from a template. */
async function output(snapshot, command) {
  const sandbox = await Sandbox.create(runtime, { snapshot });
  const { stdout, stderr, exitCode } = await sandbox.commands.run(command);
  await sandbox.kill({ now: true });
  assert.equal(exitCode, 0, stderr);
  return stdout;
}

test("a build follows its options", async (t) => {
  const steps = `${from} AS chosen
    ARG WORD=default
    COPY src /opt/src
    RUN echo $WORD | tee /opt/src/word
    ENTRYPOINT ["touch"]
    CMD ["/tmp/started"]
    ${from}`;
  const script = "mkdir src; touch src/a src/b; mv Dockerfile Other; echo src/b >Other.dockerignore";
  const folder = folderWith(t, steps, script);
  const options = { dockerfile: "Other", target: "chosen", args: { WORD: "given" }, memory: 768 };
  const log = [];

  const onLog = (line) => log.push(line);
  const { id, ...template } = await Sandbox.build(runtime, folder, { ...options, name: "all", keep: true, onLog });

  assert.deepEqual(template, { cached: false, entrypoint: ["touch"], cmd: ["/tmp/started"] });
  assert.equal(log.filter((line) => line === "given").length, 1);
  assert.equal(await output("all", "until [ -e /tmp/started ]; do sleep 0.05; done; ls /opt/src"), "a\nword\n");
  assert.equal((await Sandbox.listSnapshots(runtime)).find((snapshot) => snapshot.id === id).expiresAt, undefined);
  assert.equal((await Sandbox.build(runtime, folder, options)).cached, true);
  for (const change of [{ cache: false }, { start: false }, { memory: 600 }]) {
    const { cached } = await Sandbox.build(runtime, folder, { ...options, ...change });
    assert.equal(cached, false, JSON.stringify(change));
  }
});

/** Each builds the template "shared", and reports whether it was cached. */
const builders = {
  async typescript(folder) {
    return (await Sandbox.build(runtime, folder, { name: "shared" })).cached;
  },
  python(folder) {
    const program = "import sys, omnia_sandboxes; print(omnia_sandboxes.Sandbox.build(*sys.argv[1:]).cached)";
    return execFileSync("python3", ["-c", program, runtime, folder, "shared"]).includes("True");
  },
  plugin(folder) {
    const { status, stderr } = spawnSync("kubectl-sandbox", ["-n", process.env.NS, "build", "shared", folder]);
    assert.equal(status, 0, String(stderr));
    return stderr.includes("Nothing has changed");
  },
};

for (const [name, build] of Object.entries(builders)) {
  test(`a build by ${name} has the folder's files, and is cached for the other clients`, async (t) => {
    const folder = folderWith(t, "COPY . /opt/tree", `${tree} echo ${name} >app/file; rm kinds/pipe kinds/setuid`);

    assert.equal(await build(folder), false);

    const describe = "find * -printf '%p %y %m %l\\n' -type f -exec cksum {} + | LC_ALL=C sort";
    const local = execSync(describe, { cwd: folder, encoding: "utf8" });
    assert.equal(await output("shared", `cd /opt/tree; export LC_ALL=C.UTF-8; ${describe}`), local);
    for (const other of Object.values(builders).filter((other) => other !== build)) {
      assert.equal(await other(folder), true, other.name);
    }
  });
}

test("a failure names its cause", async (t) => {
  for (const [steps, script, reason, message] of [
    ["RUN seq 100; exit 3", "true", "StepFailed", /line 2: RUN .* exited with 3.*(\n\d+){19}\n100$/],
    ["COPY missing /opt/", "true", "StepFailed", /there is no "missing"/],
    ["FROM scratch", "true", "Invalid", /line 2: FROM scratch/],
    ["", "rm Dockerfile", "Invalid", /cannot be read/],
    ["", "printf '\\377' >>Dockerfile", "Invalid", /UTF-8/],
    ["", "seq 20000 >>Dockerfile", "Invalid", /48 KiB/],
    ["COPY . /opt/", "ln -s $(printf '\\377') link", "Invalid", /cannot be packed/],
  ]) {
    const building = Sandbox.build(runtime, folderWith(t, steps, script));
    await assert.rejects(building, { constructor: BuildFailed, reason, message });
  }
});

test("wrong options are refused", async (t) => {
  const folder = folderWith(t, "");
  for (const options of [
    "name",
    { name: "a b" },
    { image: "a" },
    { args: { A: undefined } },
    { args: ["A=1"] },
    { args: new Map() },
    { cache: "no" },
    { timeout: NaN },
    { onLog: true },
    { memory: "2GB" },
  ]) {
    await assert.rejects(Sandbox.build(runtime, folder, options), { name: "TypeError", message: /: give / });
  }
});

test("a build outlives an abort and a timeout, and an equal call joins it", async (t) => {
  const folder = folderWith(t, "RUN touch /tmp/gate; echo waiting; while [ -e /tmp/gate ]; do sleep 0.05; done");
  const abort = new AbortController();
  const reason = new Error("enough");
  const onLog = (line) => line === "waiting" && abort.abort(reason);

  await assert.rejects(Sandbox.build(runtime, folder, { onLog, signal: abort.signal }), reason);
  await assert.rejects(Sandbox.build(runtime, folder, { timeout: 0 }), NotReady);

  const [building] = await Sandbox.list(runtime, { state: "running" });
  await (await Sandbox.connect(runtime, building.session)).files.remove("/tmp/gate");
  assert.equal((await Sandbox.build(runtime, folder)).cached, true);
});

test("an upload that breaks off is repeated, and one that the server has is not", async (t) => {
  let uploads = 0;
  const proxy = http.createServer((request, response) => {
    const { method, url, headers } = request;
    if (method === "PUT" && ++uploads === 1) return request.destroy();
    request.pipe(
      http.request(process.env.OMNIA_SANDBOX_GATEWAY + url, { method, headers }, (answer) => {
        answer.pipe(response.writeHead(answer.statusCode, answer.headers));
      }),
    );
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const client = new Client({ url: `http://127.0.0.1:${proxy.address().port}` });
  t.after(() => client.close());
  t.after(() => proxy.close());
  const folder = folderWith(t, "COPY file /opt/", "head -c 2000000 /dev/urandom >file");

  await Sandbox.build(runtime, folder, { client });
  const { id } = await Sandbox.build(runtime, folder, { client });

  assert.equal(uploads, 2);
  assert.equal(await output(id, "cksum </opt/file"), execSync("cksum <file", { cwd: folder, encoding: "utf8" }));
});
