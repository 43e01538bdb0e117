// Gets a sandbox, runs commands in it and reads a file. docs/use/clients.md says how to set it up. This is valid JavaScript, too.
import { Sandbox } from "omnia-sandboxes";

const sandbox = await Sandbox.create("my-agent");
try {
  process.stdout.write((await sandbox.commands.run("uname -s")).stdout);

  await sandbox.files.write("names.txt", "Grace\nAda\n");
  await sandbox.commands.run("sort names.txt > sorted.txt");
  process.stdout.write(await sandbox.files.read("sorted.txt"));

  // The output arrives while the command runs.
  await sandbox.commands.run("echo started; sleep 1; echo done", { onStdout: (text) => process.stdout.write(text) });
} finally {
  await sandbox.kill();
}
