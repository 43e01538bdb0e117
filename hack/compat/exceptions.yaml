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
- releases: ["20080774", 8befc828, "37399263"]
  reason: A sandbox whose suspension fails keeps its pod for its whole retention, so there is no time to set.
  changes:
    - "commands: sandbox-apiserver --suspension-retry-time: removed"
    - "go: pkg/apiserver.SnapshotOptions.SuspensionRetryTime: removed"
    - "go: pkg/controller/setup.Snapshots.SuspensionRetryTime: removed"
    - "go: pkg/lifecycle.SnapshotLimits.SuspensionRetryTime: removed"
    - "go: pkg/lifecycle.SuspensionFacts.RetryTime: removed"
- releases: ["20080774", 8befc828, "37399263"]
  reason: No page for users has shown these names of the server and the tool server.
  changes:
    - "go: pkg/lifecycle.KnownToBeOpen: changed from func(github.com/altairalabs/omnia-sandboxes/pkg/canary.Enforcement, []Widening) Obstacle to func(bool, []Widening) Obstacle"
    - "go: pkg/lifecycle.Places.SurplusAsleep: removed"
    - "go: pkg/lifecycle.Sleep.Retention: changed from time.Duration to Retention"
    - "go: pkg/lifecycle.Sleep.StoreSince: removed"
    - "go: pkg/toolserver/process.Started: removed"
- releases: ["37399263"]
  reason: No page for users has shown these names of the tool server.
  changes:
    - "go: pkg/toolserver/build.Network.AddRefusals: removed"
    - "go: pkg/toolserver/front.Config.Network: removed"
    - "go: pkg/toolserver/front.Front.Network: removed"
    - "go: pkg/toolserver/front.Network: removed"
