"""Gets a sandbox, runs commands in it and reads a file. docs/use/clients.md says how to set it up."""

from omnia_sandboxes import Sandbox

with Sandbox.create("my-agent") as sandbox:
    print(sandbox.commands.run("uname -s").stdout, end="")

    sandbox.files.write("names.txt", "Grace\nAda\n")
    sandbox.commands.run("sort names.txt > sorted.txt")
    print(sandbox.files.read("sorted.txt"), end="")

    # The output arrives while the command runs.
    sandbox.commands.run("echo started; sleep 1; echo done", on_stdout=lambda text: print(text, end="", flush=True))
