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
