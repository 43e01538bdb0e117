# Changes since the last release that the check reports, and what users gain from each.
- reason: The default silently cut off the beginning of a command's output. A result now has all of it.
  changes:
    - "python: AsyncSandbox.commands.run.max_output_bytes: changed from [by keyword, default 1048576] to [by keyword, default None]"
    - "python: Commands.run.max_output_bytes: changed from [by keyword, default 1048576] to [by keyword, default None]"
- reason: A sandbox whose suspension fails keeps its pod for its whole retention, so there is no time to set.
  changes:
    - "commands: sandbox-apiserver --suspension-retry-time: removed"
- reason: A new class gets the current Python. Existing classes keep their image.
  changes:
    - 'commands: kubectl-sandbox init --image: changed from [takes a value, default "python:3.13-slim"] to [takes a value, default "python:3.15-slim"]'
- reason: These switches are on by default, so a class must be able to store false.
  changes:
    - "go: apis/sandbox/v1alpha1 SandboxClassSpec.Snapshots: changed from [bool] to [*bool]"
    - "go: apis/sandbox/v1alpha1 SandboxClassSpec.TransparentNetwork: changed from [bool] to [*bool]"
    - "go: apis/sandbox/v1alpha1 ToolServer.GitBaseline: changed from [bool] to [*bool]"
    - "go: apis/sandbox/v1alpha1 ToolServer.RemoveStaleLocks: changed from [bool] to [*bool]"
- reason: A new runtime starts at once, has room for everyday packages, and can be suspended with a full disk.
  changes:
    - 'commands: kubectl-sandbox init --disk: changed from [takes a value, default "1Gi"] to [takes a value, default "8Gi"]'
    - 'commands: kubectl-sandbox init --memory: changed from [takes a value, default "512Mi"] to [takes a value, default "2Gi"]'
    - 'commands: kubectl-sandbox init --pool: changed from [takes a value] to [takes a value, default "1"]'
    - "commands: sandbox-apiserver --snapshot-max-size: changed from [takes a value, default 5Gi] to [takes a value, default 10Gi]"
