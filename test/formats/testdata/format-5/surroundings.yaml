host:
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: Workspace
  metadata:
    creationTimestamp: "2027-01-03T12:44:05Z"
    generation: 1
    name: format-5
    uid: 1b85a75d-bcaf-4f34-9d76-e53593bb3885
  spec:
    namespace:
      name: format-5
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
    creationTimestamp: "2027-01-03T12:44:06Z"
    generation: 1
    name: tools
    namespace: format-5
    uid: 70ebab7a-633c-420d-8c3b-91441b56889b
  spec:
    sandboxes:
    - classRef:
        kind: ClusterSandboxClass
        name: format-5
      name: shell
      targetPath: projects/site
    - classRef:
        kind: ClusterSandboxClass
        name: format-5
      name: notes
      workspace: session
    - classRef:
        kind: ClusterSandboxClass
        name: format-5
      name: ended
      targetPath: projects/ended
    - classRef:
        kind: ClusterSandboxClass
        name: format-5
      name: guarded
      targetPath: projects/guarded
    - classRef:
        kind: SandboxClass
        name: disk
      name: disk
    - classRef:
        kind: SandboxClass
        name: tools
      name: tools
    - classRef:
        kind: SandboxClass
        name: warm
      name: warm
    - classRef:
        kind: SandboxClass
        name: reused
      name: reused
    - classRef:
        kind: SandboxClass
        name: grouped
      maxInstances: 2
      name: grouped
    - classRef:
        kind: SandboxClass
        name: listed
      connections:
      - connection: listed
        role: listed
      name: listed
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
    creationTimestamp: "2027-01-03T12:44:06Z"
    generation: 1
    name: agent
    namespace: format-5
    uid: 2272bbb5-1736-4453-b387-8e9ad20aed57
  spec:
    sandbox:
      enabled: true
      idleTimeout: 1h0m0s
      maxConcurrent: 20
      releaseGrace: 1h0m0s
    toolRegistryRef:
      name: tools
recordedAt: "2027-01-03T12:45:47.98603203Z"
throwawayCredentials:
  key: e2b_188d2b238adddcbd5423415db84b0ec53aefca894f4c6f2bb4e0f5d0c2b221fa666f726d61742d352f7468726f77617761792f6167656e74
  sandboxToken: sbx_eyJuIjoiZm9ybWF0LTUiLCJyIjoiYWdlbnQiLCJzIjoicnVubmluZyIsImgiOiJ0b29scy9kZWZhdWx0IiwiYyI6ImFnZW50LXNieC0zYW5qNGJrdWprbXNpaHRlIiwidSI6IjExNTg4YWM4LTQ4YzktNDgwNi1iZDQ0LTc2NDAyODQxYzAyZiIsInQiOiJtY3AiLCJ3Ijp0cnVlfQ.935bbe7e4f21dfdd.XZ6_9D8mcpzSz3LAY31i7HR5Os4gnwnN7m1dX23HxqliTkBI0II68J6OFywpxtwLCWlVYTA8AFOoaur3KhR00XrkY4bisTRfEdxdGZes8EifjsAdhaLkiUG3aE-FKoVwu3mRXnTU9gQgvlwzyZcL_iQWTT5jQd8k1UojWsrqSZs0D4DC1eVcDV6mgXv1lcnBqQY8XWYNvG8
volume:
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:06.56665301Z"
  path: format-5
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:12.438303327Z"
  path: format-5/format-5
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:06.406302372Z"
  path: format-5/format-5/projects
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:29.734303021Z"
  path: format-5/format-5/projects/ended
- mode: "644"
  modified: "2027-01-03T12:44:29.718672834Z"
  path: format-5/format-5/projects/ended/index
  text: promoted at the end
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:06.410742583Z"
  path: format-5/format-5/projects/guarded
- mode: "644"
  modified: "2027-01-03T12:45:06.410598862Z"
  path: format-5/format-5/projects/guarded/.gitignore
  text: |
    *.log
- mode: "644"
  modified: "2027-01-03T12:45:06.410742583Z"
  path: format-5/format-5/projects/guarded/gone
  text: removed by the proposal
- mode: "644"
  modified: "2027-01-03T12:45:06.410689139Z"
  path: format-5/format-5/projects/guarded/index
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:47.211425759Z"
  path: format-5/format-5/projects/site
- mode: "644"
  modified: "2027-01-03T12:45:47.203314166Z"
  path: format-5/format-5/projects/site/index
  text: promoted
- mode: "644"
  modified: "2027-01-03T12:45:47.203314166Z"
  path: format-5/format-5/projects/site/new
  text: added
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:44.266301702Z"
  path: format-5/format-5/sandboxes
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:47.211425759Z"
  path: format-5/format-5/sandboxes/.base
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:44.266301702Z"
  path: format-5/format-5/sandboxes/.base/.agent-ioyrq55zgwn7l
- mode: "600"
  modified: "2027-01-03T12:45:44.258301702Z"
  path: format-5/format-5/sandboxes/.base/.agent-ioyrq55zgwn7l/lock
- mode: "600"
  modified: "2027-01-03T12:45:47.203314166Z"
  path: format-5/format-5/sandboxes/.base/agent-ioyrq55zgwn7l
  text: |
    {"project":"projects/site","revision":"FXRJ6A4OWDVSEN76XYQ7FQALS5","projectExisted":true,"projectInode":5365861}
    {"path":"new","kind":"file","mode":420,"group":65532,"size":5,"modified":1798980346284779247,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061","verified":1798980347201679483}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1798980346284779247,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34","verified":1798980347201679483}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:47.19830165Z"
  path: format-5/format-5/sandboxes/.promotions
- mode: "600"
  modified: "2027-01-03T12:44:29.717558911Z"
  path: format-5/format-5/sandboxes/.promotions/.54abe3622ee0d79c7d7a3fd688ac40c859c15b4b65fba6390d858c13eb4de0b7.lock
- mode: "600"
  modified: "2027-01-03T12:45:10.610302298Z"
  path: format-5/format-5/sandboxes/.promotions/.77dd4769a452258b89d1fe106a0cbc3c6196c3ae72add2996895d6967d678c1f.lock
- mode: "600"
  modified: "2027-01-03T12:45:47.19830165Z"
  path: format-5/format-5/sandboxes/.promotions/.fafad9169cb32f5b2f5804ab30d53be425db02fc3ff2dec50cbae41f31afd456.lock
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:32.966302964Z"
  path: format-5/format-5/sandboxes/.promotions/02be6c76-87a2-4a2d-81bf-6b80944d6677
- mode: "600"
  modified: "2027-01-03T12:44:32.966302964Z"
  path: format-5/format-5/sandboxes/.promotions/02be6c76-87a2-4a2d-81bf-6b80944d6677/done
  text: |
    {"answer":{"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},"details":{}}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:32.958939058Z"
  path: format-5/format-5/sandboxes/.promotions/02be6c76-87a2-4a2d-81bf-6b80944d6677/new
- mode: "600"
  modified: "2027-01-03T12:44:32.958939058Z"
  path: format-5/format-5/sandboxes/.promotions/02be6c76-87a2-4a2d-81bf-6b80944d6677/plan
  text: |
    {"project":"projects/ended","number":2,"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","directory":"sandboxes/agent-mjfabcjom6ukv","baseRevision":"EHNAZE6DRYYKDIUAINB2BR7EJV","projectExists":true}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:32.954302964Z"
  path: format-5/format-5/sandboxes/.promotions/02be6c76-87a2-4a2d-81bf-6b80944d6677/was
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:47.211425759Z"
  path: format-5/format-5/sandboxes/.promotions/13c7969c-8fef-43f0-89eb-55acc581591c
- mode: "600"
  modified: "2027-01-03T12:45:47.211425759Z"
  path: format-5/format-5/sandboxes/.promotions/13c7969c-8fef-43f0-89eb-55acc581591c/done
  text: |
    {"answer":{"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","added":1,"changed":1,"removed":1,"bytes":13},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]},"applied":[0,1,2]}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:47.211425759Z"
  path: format-5/format-5/sandboxes/.promotions/13c7969c-8fef-43f0-89eb-55acc581591c/new
- mode: "600"
  modified: "2027-01-03T12:45:47.203314166Z"
  path: format-5/format-5/sandboxes/.promotions/13c7969c-8fef-43f0-89eb-55acc581591c/plan
  text: |
    {"project":"projects/site","number":1,"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","directory":"sandboxes/agent-ioyrq55zgwn7l","baseRevision":"FTLFFBWU4KH5CSEIACO2RZUKJX","projectExists":true}
    {"path":"gone","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":24,"modified":1798980246566891996,"sum":"80faf67196140dd4bc337d9ca620e8df778ee80f953d81a964715bc2137b6cbe","verified":1798980347201679483},"after":{"mode":420}}
    {"path":"index","slot":1,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1798980246566806892,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1798980347201679483},"after":{"kind":"file","mode":420,"size":8,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34"}}
    {"path":"new","slot":2,"before":{"verified":1798980347201679483},"after":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:47.20630165Z"
  path: format-5/format-5/sandboxes/.promotions/13c7969c-8fef-43f0-89eb-55acc581591c/was
- mode: "644"
  modified: "2027-01-03T12:44:06.566891996Z"
  path: format-5/format-5/sandboxes/.promotions/13c7969c-8fef-43f0-89eb-55acc581591c/was/0
  text: removed by the promotion
- mode: "644"
  modified: "2027-01-03T12:44:06.566806892Z"
  path: format-5/format-5/sandboxes/.promotions/13c7969c-8fef-43f0-89eb-55acc581591c/was/1
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:29.739105956Z"
  path: format-5/format-5/sandboxes/.promotions/4fea9771-4baa-4e84-a9c1-7f79b0598ad2
- mode: "600"
  modified: "2027-01-03T12:44:29.739105956Z"
  path: format-5/format-5/sandboxes/.promotions/4fea9771-4baa-4e84-a9c1-7f79b0598ad2/done
  text: |
    {"answer":{"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","changed":1,"bytes":19},"details":{"changes":[{"path":"index","action":"Changed"}]},"applied":[0]}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:29.739105956Z"
  path: format-5/format-5/sandboxes/.promotions/4fea9771-4baa-4e84-a9c1-7f79b0598ad2/new
- mode: "600"
  modified: "2027-01-03T12:44:29.718672834Z"
  path: format-5/format-5/sandboxes/.promotions/4fea9771-4baa-4e84-a9c1-7f79b0598ad2/plan
  text: |
    {"project":"projects/ended","number":1,"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","directory":"sandboxes/agent-mjfabcjom6ukv","baseRevision":"SXG6WMLMZJJHFM6623TQOAQSU4","projectExists":true}
    {"path":"index","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1798980246567040232,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1798980269717558911},"after":{"kind":"file","mode":420,"size":19,"sum":"794df6cf2acb746a7267f32d7b3110bf3757934b375c48cc1d4a6837d789b8d1"}}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:29.734303021Z"
  path: format-5/format-5/sandboxes/.promotions/4fea9771-4baa-4e84-a9c1-7f79b0598ad2/was
- mode: "644"
  modified: "2027-01-03T12:44:06.567040232Z"
  path: format-5/format-5/sandboxes/.promotions/4fea9771-4baa-4e84-a9c1-7f79b0598ad2/was/0
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:10.850302293Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6
- mode: "600"
  modified: "2027-01-03T12:45:10.618998696Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/done
  text: |
    {"answer":{"digest":"4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78","added":1,"changed":1,"removed":1,"bytes":13,"ignored":1,"proposedIn":"63ecdb62-dbe7-4121-8e94-dbc18e6171e6"},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]}}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:10.615670259Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/files
- mode: "644"
  modified: "2027-01-03T12:45:10.615237503Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/files/index
  text: proposed
- mode: "644"
  modified: "2027-01-03T12:45:10.615237503Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/files/new
  text: added
- mode: "600"
  modified: "2027-01-03T12:45:10.615670259Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/proposal
  text: |
    {"project":"projects/guarded","revision":"7YPRRCQ76CZ4PNPXZWWKZHVEOX","projectExisted":true,"directory":"sandboxes/agent-r7xmd5c7bhh5u","ignoredCount":1,"ignored":[{"path":"test.log","action":"Ignored"}]}
    {"path":"gone","kind":"file","mode":420,"group":65532,"size":23,"modified":1798980306410742583,"sum":"7c967ed6b0b3dc73791b89116430ee1421db51a61cb790923cf3057671f3d0df","verified":-1,"proposed":{"mode":420}}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1798980306410689139,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":-1,"text":1,"proposed":{"kind":"file","mode":420,"size":8,"sum":"81e766d8978e574dc9655e6143e02bb7826dd82dbe0b84c7c969e91abee021c5"}}
    {"path":"new","proposed":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:10.618998696Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/reviews
- mode: "600"
  modified: "2027-01-03T12:45:10.618998696Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/reviews/4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78
  text: |
    "4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78"
    {"path":"gone","sum":"a9bbf16a7f1b039ff134384dd3092626064158663202546d905d1389b9f6d387"}
    {"path":"index","sum":"76f3348d02be8dca5ce1bc469ae2c33d6a79dd70b21916948e691d5f388da1c0"}
    {"path":"new","sum":"5b3ca27d13b3fb6fb5a9d57a30aca08c622ca1d312856474b144cac600827427"}
- mode: "600"
  modified: "2027-01-03T12:45:10.615670259Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/texts
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:10.610302298Z"
  path: format-5/format-5/sandboxes/.promotions/63ecdb62-dbe7-4121-8e94-dbc18e6171e6/was
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:13.590302245Z"
  path: format-5/format-5/sandboxes/.promotions/e82dac1e-7c0c-4cec-bfc9-bd76bd477bfe
- mode: "600"
  modified: "2027-01-03T12:45:13.566302245Z"
  path: format-5/format-5/sandboxes/.promotions/e82dac1e-7c0c-4cec-bfc9-bd76bd477bfe/done
  text: |
    {"answer":{"digest":"4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78","added":1,"changed":1,"removed":1,"bytes":13,"ignored":1,"proposedIn":"63ecdb62-dbe7-4121-8e94-dbc18e6171e6"},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]}}
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:18.686303216Z"
  path: format-5/format-5/sandboxes/agent-idwfzttnw5j73
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:18.686303216Z"
  path: format-5/format-5/sandboxes/agent-idwfzttnw5j73/src
- mode: "644"
  modified: "2027-01-03T12:44:18.690133905Z"
  path: format-5/format-5/sandboxes/agent-idwfzttnw5j73/src/file
  text: written by suspended
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:47.946301637Z"
  path: format-5/format-5/sandboxes/agent-ioyrq55zgwn7l
- mode: "644"
  modified: "2027-01-03T12:45:47.953049829Z"
  path: format-5/format-5/sandboxes/agent-ioyrq55zgwn7l/draft
  text: not yet promoted
- mode: "644"
  modified: "2027-01-03T12:45:46.284779247Z"
  path: format-5/format-5/sandboxes/agent-ioyrq55zgwn7l/index
  text: promoted
- mode: "644"
  modified: "2027-01-03T12:45:46.284779247Z"
  path: format-5/format-5/sandboxes/agent-ioyrq55zgwn7l/new
  text: added
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:15.294303276Z"
  path: format-5/format-5/sandboxes/agent-vhly5uwcc2do4
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:15.294303276Z"
  path: format-5/format-5/sandboxes/agent-vhly5uwcc2do4/src
- mode: "644"
  modified: "2027-01-03T12:44:15.299641011Z"
  path: format-5/format-5/sandboxes/agent-vhly5uwcc2do4/src/file
  text: written by running
- folder: true
  mode: "755"
  modified: "2027-01-03T12:45:42.054301741Z"
  path: format-5/format-5/sandboxes/coder-2dnbsrallklnn
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:09.24218217Z"
  path: format-5/format-5/sessions
- folder: true
  mode: "755"
  modified: "2027-01-03T12:44:10.506303361Z"
  path: format-5/format-5/sessions/agent-sbx-7rlmbmlhmkmjvk52
- mode: "644"
  modified: "2027-01-03T12:44:10.512321005Z"
  path: format-5/format-5/sessions/agent-sbx-7rlmbmlhmkmjvk52/note
  text: remembered
