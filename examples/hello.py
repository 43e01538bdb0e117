from omnia_sandboxes import Client, Sandbox

with Sandbox.create("my-agent", client=Client.from_kubeconfig()) as sandbox:
    print(sandbox.commands.run("uname -s").stdout)  # Linux
    print(sandbox.run_code("6 * 7").text)  # 42
