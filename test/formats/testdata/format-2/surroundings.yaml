host:
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: Workspace
  metadata:
    creationTimestamp: "2026-12-26T19:45:23Z"
    generation: 1
    name: format-2
    uid: 78fee3f6-9907-4fb4-ba71-c3ffee6fda2d
  spec:
    namespace:
      name: format-2
    roleBindings:
    - groups:
      - system:masters
      role: editor
    sandboxMountRoles:
    - name: project
      path: shared/{id}
    storage: {}
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: ToolRegistry
  metadata:
    creationTimestamp: "2026-12-26T19:45:23Z"
    generation: 1
    name: tools
    namespace: format-2
    uid: 702b8427-f08e-4c02-ba86-cf546c716fd8
  spec:
    sandboxes:
    - classRef:
        kind: ClusterSandboxClass
        name: format-2
      name: shell
      targetPath: projects/site
    - classRef:
        kind: ClusterSandboxClass
        name: format-2
      name: notes
      workspace: session
    - classRef:
        kind: SandboxClass
        name: warm
      name: warm
    - classRef:
        kind: SandboxClass
        name: browser
      connections:
      - connection: site
        role: site
      name: browser
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: AgentRuntime
  metadata:
    creationTimestamp: "2026-12-26T19:45:23Z"
    generation: 1
    name: agent
    namespace: format-2
    uid: 7c63d9d1-0875-47e3-84a4-1d53c3de210c
  spec:
    sandbox:
      enabled: true
      idleTimeout: 1h0m0s
    toolRegistryRef:
      name: tools
recordedAt: "2026-12-26T19:45:33.83650763Z"
volume:
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:23.688648708Z"
  path: format-2
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:28.638159813Z"
  path: format-2/format-2
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:23.688789632Z"
  path: format-2/format-2/projects
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:32.991483235Z"
  path: format-2/format-2/projects/site
- mode: "644"
  modified: "2026-12-26T19:45:32.982362853Z"
  path: format-2/format-2/projects/site/index
  text: promoted
- mode: "644"
  modified: "2026-12-26T19:45:32.982362853Z"
  path: format-2/format-2/projects/site/new
  text: added
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:32.978159593Z"
  path: format-2/format-2/sandboxes
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:32.991483235Z"
  path: format-2/format-2/sandboxes/.base
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:30.818159702Z"
  path: format-2/format-2/sandboxes/.base/.agent-wdbwg5w7uqoqv
- mode: "600"
  modified: "2026-12-26T19:45:30.814770675Z"
  path: format-2/format-2/sandboxes/.base/.agent-wdbwg5w7uqoqv/lock
- mode: "600"
  modified: "2026-12-26T19:45:32.982362853Z"
  path: format-2/format-2/sandboxes/.base/agent-wdbwg5w7uqoqv
  text: |
    {"project":"projects/site","revision":"SESCQAEWLYOCYFSJGJNHZ67NPB"}
    {"path":"new","kind":"file","mode":420,"group":65532,"size":5,"modified":1798314332279099745,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061","verified":1798314332981701886}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1798314332279099745,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34","verified":1798314332981701886}
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:32.981701886Z"
  path: format-2/format-2/sandboxes/.promotions
- mode: "600"
  modified: "2026-12-26T19:45:32.981701886Z"
  path: format-2/format-2/sandboxes/.promotions/.fafad9169cb32f5b2f5804ab30d53be425db02fc3ff2dec50cbae41f31afd456.lock
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:32.991483235Z"
  path: format-2/format-2/sandboxes/.promotions/25dd525a-ff1b-4f39-a7cd-12956086f026
- mode: "600"
  modified: "2026-12-26T19:45:32.991483235Z"
  path: format-2/format-2/sandboxes/.promotions/25dd525a-ff1b-4f39-a7cd-12956086f026/done
  text: |
    {"answer":{"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","added":1,"changed":1,"removed":1,"bytes":13},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]},"applied":[0,1,2]}
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:32.991483235Z"
  path: format-2/format-2/sandboxes/.promotions/25dd525a-ff1b-4f39-a7cd-12956086f026/new
- mode: "600"
  modified: "2026-12-26T19:45:32.982362853Z"
  path: format-2/format-2/sandboxes/.promotions/25dd525a-ff1b-4f39-a7cd-12956086f026/plan
  text: |
    {"project":"projects/site","number":1,"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","directory":"sandboxes/agent-wdbwg5w7uqoqv","baseRevision":"KXCVLR3XR3YMUYSGOC457NSE6A"}
    {"path":"gone","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":24,"modified":1798314323688921068,"sum":"80faf67196140dd4bc337d9ca620e8df778ee80f953d81a964715bc2137b6cbe","verified":1798314332981701886},"after":{"mode":420}}
    {"path":"index","slot":1,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1798314323688832613,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1798314332981701886},"after":{"kind":"file","mode":420,"size":8,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34"}}
    {"path":"new","slot":2,"before":{"verified":1798314332981701886},"after":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:32.986159592Z"
  path: format-2/format-2/sandboxes/.promotions/25dd525a-ff1b-4f39-a7cd-12956086f026/was
- mode: "644"
  modified: "2026-12-26T19:45:23.688921068Z"
  path: format-2/format-2/sandboxes/.promotions/25dd525a-ff1b-4f39-a7cd-12956086f026/was/0
  text: removed by the promotion
- mode: "644"
  modified: "2026-12-26T19:45:23.688832613Z"
  path: format-2/format-2/sandboxes/.promotions/25dd525a-ff1b-4f39-a7cd-12956086f026/was/1
  text: original
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:33.802159551Z"
  path: format-2/format-2/sandboxes/agent-wdbwg5w7uqoqv
- mode: "644"
  modified: "2026-12-26T19:45:33.808728283Z"
  path: format-2/format-2/sandboxes/agent-wdbwg5w7uqoqv/draft
  text: not yet promoted
- mode: "644"
  modified: "2026-12-26T19:45:32.279099745Z"
  path: format-2/format-2/sandboxes/agent-wdbwg5w7uqoqv/index
  text: promoted
- mode: "644"
  modified: "2026-12-26T19:45:32.279099745Z"
  path: format-2/format-2/sandboxes/agent-wdbwg5w7uqoqv/new
  text: added
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:28.638159813Z"
  path: format-2/format-2/sandboxes/coder-6l6saxxrtiexy
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:25.049134096Z"
  path: format-2/format-2/sessions
- folder: true
  mode: "755"
  modified: "2026-12-26T19:45:25.882159953Z"
  path: format-2/format-2/sessions/agent-sbx-7rlmbmlhmkmjvk52
- mode: "644"
  modified: "2026-12-26T19:45:25.887638547Z"
  path: format-2/format-2/sessions/agent-sbx-7rlmbmlhmkmjvk52/note
  text: remembered
