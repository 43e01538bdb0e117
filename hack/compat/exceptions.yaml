# Changes that the check reports, the releases whose programs they concern, and why each is accepted.
# An exception stays for as long as the records of its releases do.
- releases: [f463fdf]
  reason: >-
    Several model APIs refuse schemas with a map or a list of types. The server still accepts an object for env, and null for args.
  changes:
    - "tools: sandbox-tools run_command.input.env: changed from [object] to [array]"
    - "tools: sandbox-tools run_command.input.env.{}: removed"
    - "tools: sandbox-tools run_command.input.args: changed from [[null array]] to [array]"
- releases: [f463fdf]
  reason: The result is narrower than before, because it is never null.
  changes:
    - "tools: sandbox-tools list_files.output.entries: changed from [[null array]] to [array]"
- releases: [c1ed730]
  reason: These methods passed their arguments on to those of Sandbox. They now name the same arguments themselves.
  changes:
    - "python: AsyncSandbox.commands.run.args: removed"
    - "python: AsyncSandbox.commands.run.options: removed"
    - "python: AsyncSandbox.commands.run.cmd: added as required"
    - "python: AsyncSandbox.files.read.limits: removed"
- releases: ["20080774", 8befc828, "37399263"]
  reason: The default silently cut off the beginning of a command's output. A result now has all of it.
  changes:
    - "python: AsyncSandbox.commands.run.max_output_bytes: changed from [by keyword, default 1048576] to [by keyword, default None]"
    - "python: Commands.run.max_output_bytes: changed from [by keyword, default 1048576] to [by keyword, default None]"
- releases: ["20080774", 8befc828, "37399263"]
  reason: The server refuses such a claim instead of warning of it. No page for users has shown this function.
  changes:
    - "go: pkg/lifecycle.SuspensionUnavailable: removed"
