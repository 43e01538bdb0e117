# Changes since the last release that the check reports, and why each is accepted. Empty this list when you record a new release.
- reason: >-
    Several model APIs refuse schemas with a map or a list of types. The server still accepts an object for env, and null for args.
  changes:
    - "tools: sandbox-tools run_command.input.env: changed from [object] to [array]"
    - "tools: sandbox-tools run_command.input.env.{}: removed"
    - "tools: sandbox-tools run_command.input.args: changed from [[null array]] to [array]"
- reason: The result is narrower than before, because it is never null.
  changes:
    - "tools: sandbox-tools list_files.output.entries: changed from [[null array]] to [array]"
