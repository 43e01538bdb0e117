// Does what each line of its input says with the TypeScript package, and answers with an empty line. See program.go.
import { createInterface } from "node:readline";

import { Sandbox } from "../../../../clients/typescript/index.js";

const sandbox = await Sandbox.create(process.argv[2], { session: process.argv[3] });
const actions = {
  upload: (local, path) => sandbox.files.upload(local, path),
  download: (path, local) => sandbox.files.download(path, local),
  print: (size) =>
    sandbox.commands.run(["head", "-c", size, "/dev/zero"], { timeout: 0, onStdout() {}, maxOutputBytes: 1 << 20 }),
};
console.log();
for await (const line of createInterface({ input: process.stdin })) {
  const [action, ...args] = line.split(" ");
  await actions[action](...args);
  console.log();
}
