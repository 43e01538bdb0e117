// The main calls of the TypeScript package, for runtimes other than Node. The program must exit without client.close.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";

import { Client, Ended, Sandbox } from "../../../../../clients/typescript/index.js";

const client = await Client.fromKubeconfig({ namespace: process.env.NS });
const sandbox = await Sandbox.create("my-agent", { client });
const { commands, files } = sandbox;

assert.equal((await commands.run("cat", { stdin: "é" })).stdout, "é");
assert.equal((await sandbox.runCode("6 * 7")).text, "42");

// An abort must close the connection, because that is what kills the command.
const abort = new AbortController();
const aborted = commands.run("echo $$ >pid; echo; sleep 600", { signal: abort.signal, onStdout: () => abort.abort() });
await assert.rejects(aborted, { name: "AbortError" });
assert.equal((await commands.run("while kill -0 $(cat pid); do sleep 0.02; done")).timedOut, false);

const terminal = await sandbox.pty.create({ cmd: "read -r; stty size" });
await Promise.all([terminal.resize({ rows: 50, cols: 132 }), terminal.sendStdin("\n")]);
assert.match((await terminal.wait()).stdout, /50 132/);
await commands.run("sleep 600", { background: true }); // It must not keep the program from exiting.

const local = fs.mkdtempSync(`${tmpdir()}/runtimes-`);
const large = randomBytes(3 << 20);
await files.write("folder/large", large);
await files.download("folder", local);
await files.upload(local, "copy");
assert.ok(large.equals(await files.read("copy/large", { format: "bytes" })));
await assert.rejects(files.read("missing"), { name: "ToolError", code: "ENOENT" });
fs.rmSync(local, { recursive: true });

const event = Promise.withResolvers();
const watch = await files.watchDir("copy", event.resolve);
await files.remove("copy/large");
assert.equal((await Promise.race([event.promise, watch.done])).name, "large");
watch.stop();

await sandbox.kill({ now: true });
await assert.rejects(commands.run("true"), Ended);
console.log("passed");
