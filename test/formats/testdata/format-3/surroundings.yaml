host:
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: Workspace
  metadata:
    creationTimestamp: "2026-12-29T10:31:06Z"
    generation: 1
    name: format-3
    uid: 5beff37a-4720-43c9-b553-e8bc66d624c3
  spec:
    namespace:
      name: format-3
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
    creationTimestamp: "2026-12-29T10:31:06Z"
    generation: 1
    name: tools
    namespace: format-3
    uid: ea996851-bb60-4c07-a74c-56c7872c3360
  spec:
    sandboxes:
    - classRef:
        kind: ClusterSandboxClass
        name: format-3
      name: shell
      targetPath: projects/site
    - classRef:
        kind: ClusterSandboxClass
        name: format-3
      name: notes
      workspace: session
    - classRef:
        kind: ClusterSandboxClass
        name: format-3
      name: ended
      targetPath: projects/ended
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
        name: browser
      connections:
      - connection: site
        role: site
      name: browser
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: AgentRuntime
  metadata:
    creationTimestamp: "2026-12-29T10:31:06Z"
    generation: 1
    name: agent
    namespace: format-3
    uid: 92d0c0cd-17cb-45ae-b113-e0c860d9693e
  spec:
    sandbox:
      enabled: true
      idleTimeout: 1h0m0s
      releaseGrace: 1h0m0s
    toolRegistryRef:
      name: tools
recordedAt: "2026-12-29T10:32:00.083521484Z"
throwawayCredentials:
  key: e2b_efb9862be95547f537d860575ea480b48c577bbff8d2f5411b487c2fd239a723666f726d61742d332f7468726f77617761792f6167656e74
  sandboxToken: sbx_eyJuIjoiZm9ybWF0LTMiLCJyIjoiYWdlbnQiLCJzIjoicnVubmluZyIsImgiOiJ0b29scy9kZWZhdWx0IiwiYyI6ImFnZW50LXNieC0zYW5qNGJrdWprbXNpaHRlIiwidSI6IjU1ZTRiNWRmLTlhMjctNDFmNS04ZDQ3LTNkNTIyNjJhOTUzOCIsInQiOiJtY3AiLCJ3Ijp0cnVlfQ.935bbe7e4f21dfdd.TN5Fw7NE-sgfVnuIB360wYUs54pW6vuExPiOpPnQ2_xz8VQQKLusytux8QnbGlfjvW-XieKM-u6xupMNCd67YB58jBRvjM-vq-0h3iElqeyqpa8Qzj4jOX7L7fJEHjFJYKIgOG_qr8NhNhrl95DZdtaDm-V0xAgC8wfyf8q9b79MxZCvAeR3xyZqn-q9EW30o1YU67TMHA4
volume:
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:06.332231458Z"
  path: format-3
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:12.847109892Z"
  path: format-3/format-3
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:06.33247761Z"
  path: format-3/format-3/projects
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:29.683110623Z"
  path: format-3/format-3/projects/ended
- mode: "644"
  modified: "2026-12-29T10:31:29.679110623Z"
  path: format-3/format-3/projects/ended/index
  text: promoted at the end
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:59.200885804Z"
  path: format-3/format-3/projects/site
- mode: "644"
  modified: "2026-12-29T10:31:59.153722462Z"
  path: format-3/format-3/projects/site/index
  text: promoted
- mode: "644"
  modified: "2026-12-29T10:31:59.153722462Z"
  path: format-3/format-3/projects/site/new
  text: added
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:55.955111764Z"
  path: format-3/format-3/sandboxes
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:59.200885804Z"
  path: format-3/format-3/sandboxes/.base
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:55.955111764Z"
  path: format-3/format-3/sandboxes/.base/.agent-seoxmnuuoc77k
- mode: "600"
  modified: "2026-12-29T10:31:55.947111763Z"
  path: format-3/format-3/sandboxes/.base/.agent-seoxmnuuoc77k/lock
- mode: "600"
  modified: "2026-12-29T10:31:59.153722462Z"
  path: format-3/format-3/sandboxes/.base/agent-seoxmnuuoc77k
  text: |
    {"project":"projects/site","revision":"CEEFF2WODWEWFAGQBNBYTWV7PD","projectExisted":true,"projectInode":5424064}
    {"path":"new","kind":"file","mode":420,"group":65532,"size":5,"modified":1798540318084328659,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061","verified":1798540319151410345}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1798540318084328659,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34","verified":1798540319151410345}
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:59.147111902Z"
  path: format-3/format-3/sandboxes/.promotions
- mode: "600"
  modified: "2026-12-29T10:31:29.676616278Z"
  path: format-3/format-3/sandboxes/.promotions/.54abe3622ee0d79c7d7a3fd688ac40c859c15b4b65fba6390d858c13eb4de0b7.lock
- mode: "600"
  modified: "2026-12-29T10:31:59.147111902Z"
  path: format-3/format-3/sandboxes/.promotions/.fafad9169cb32f5b2f5804ab30d53be425db02fc3ff2dec50cbae41f31afd456.lock
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:59.200885804Z"
  path: format-3/format-3/sandboxes/.promotions/425152b0-65e0-4823-9209-f153e3b1b8ed
- mode: "600"
  modified: "2026-12-29T10:31:59.200885804Z"
  path: format-3/format-3/sandboxes/.promotions/425152b0-65e0-4823-9209-f153e3b1b8ed/done
  text: |
    {"answer":{"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","added":1,"changed":1,"removed":1,"bytes":13},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]},"applied":[0,1,2]}
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:59.200885804Z"
  path: format-3/format-3/sandboxes/.promotions/425152b0-65e0-4823-9209-f153e3b1b8ed/new
- mode: "600"
  modified: "2026-12-29T10:31:59.153722462Z"
  path: format-3/format-3/sandboxes/.promotions/425152b0-65e0-4823-9209-f153e3b1b8ed/plan
  text: |
    {"project":"projects/site","number":1,"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","directory":"sandboxes/agent-seoxmnuuoc77k","baseRevision":"JEF3C6SKNOEMUHGKIKM3RKODGN","projectExists":true}
    {"path":"gone","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":24,"modified":1798540266332477610,"sum":"80faf67196140dd4bc337d9ca620e8df778ee80f953d81a964715bc2137b6cbe","verified":1798540319151410345},"after":{"mode":420}}
    {"path":"index","slot":1,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1798540266332394704,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1798540319151410345},"after":{"kind":"file","mode":420,"size":8,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34"}}
    {"path":"new","slot":2,"before":{"verified":1798540319151410345},"after":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:59.199112928Z"
  path: format-3/format-3/sandboxes/.promotions/425152b0-65e0-4823-9209-f153e3b1b8ed/was
- mode: "644"
  modified: "2026-12-29T10:31:06.33247761Z"
  path: format-3/format-3/sandboxes/.promotions/425152b0-65e0-4823-9209-f153e3b1b8ed/was/0
  text: removed by the promotion
- mode: "644"
  modified: "2026-12-29T10:31:06.332394704Z"
  path: format-3/format-3/sandboxes/.promotions/425152b0-65e0-4823-9209-f153e3b1b8ed/was/1
  text: original
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:32.851110761Z"
  path: format-3/format-3/sandboxes/.promotions/79bb853f-5bc2-45f4-9c14-2fed98cc3762
- mode: "600"
  modified: "2026-12-29T10:31:32.83511076Z"
  path: format-3/format-3/sandboxes/.promotions/79bb853f-5bc2-45f4-9c14-2fed98cc3762/done
  text: |
    {"answer":{"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},"details":{}}
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:32.799110758Z"
  path: format-3/format-3/sandboxes/.promotions/79bb853f-5bc2-45f4-9c14-2fed98cc3762/new
- mode: "600"
  modified: "2026-12-29T10:31:32.815110759Z"
  path: format-3/format-3/sandboxes/.promotions/79bb853f-5bc2-45f4-9c14-2fed98cc3762/plan
  text: |
    {"project":"projects/ended","number":2,"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","directory":"sandboxes/agent-6slknqemjsdqx","baseRevision":"N44N7TFESVBDAXHUK6G6OUTAKF","projectExists":true}
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:32.799110758Z"
  path: format-3/format-3/sandboxes/.promotions/79bb853f-5bc2-45f4-9c14-2fed98cc3762/was
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:29.691110624Z"
  path: format-3/format-3/sandboxes/.promotions/bad06fe5-be20-40e2-9aa1-c45adee65c34
- mode: "600"
  modified: "2026-12-29T10:31:29.687110623Z"
  path: format-3/format-3/sandboxes/.promotions/bad06fe5-be20-40e2-9aa1-c45adee65c34/done
  text: |
    {"answer":{"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","changed":1,"bytes":19},"details":{"changes":[{"path":"index","action":"Changed"}]},"applied":[0]}
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:29.685826715Z"
  path: format-3/format-3/sandboxes/.promotions/bad06fe5-be20-40e2-9aa1-c45adee65c34/new
- mode: "600"
  modified: "2026-12-29T10:31:29.679110623Z"
  path: format-3/format-3/sandboxes/.promotions/bad06fe5-be20-40e2-9aa1-c45adee65c34/plan
  text: |
    {"project":"projects/ended","number":1,"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","directory":"sandboxes/agent-6slknqemjsdqx","baseRevision":"6CIBUWLCNAIZZ2EXNR2YXPHKLP","projectExists":true}
    {"path":"index","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1798540266332596643,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1798540289676616278},"after":{"kind":"file","mode":420,"size":19,"sum":"794df6cf2acb746a7267f32d7b3110bf3757934b375c48cc1d4a6837d789b8d1"}}
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:29.683110623Z"
  path: format-3/format-3/sandboxes/.promotions/bad06fe5-be20-40e2-9aa1-c45adee65c34/was
- mode: "644"
  modified: "2026-12-29T10:31:06.332596643Z"
  path: format-3/format-3/sandboxes/.promotions/bad06fe5-be20-40e2-9aa1-c45adee65c34/was/0
  text: original
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:18.415110134Z"
  path: format-3/format-3/sandboxes/agent-e7l7cnd62z7du
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:18.415110134Z"
  path: format-3/format-3/sandboxes/agent-e7l7cnd62z7du/src
- mode: "644"
  modified: "2026-12-29T10:31:18.419171181Z"
  path: format-3/format-3/sandboxes/agent-e7l7cnd62z7du/src/file
  text: written by suspended
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:14.943109983Z"
  path: format-3/format-3/sandboxes/agent-j7yhszpenpnat
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:14.943109983Z"
  path: format-3/format-3/sandboxes/agent-j7yhszpenpnat/src
- mode: "644"
  modified: "2026-12-29T10:31:14.946238777Z"
  path: format-3/format-3/sandboxes/agent-j7yhszpenpnat/src/file
  text: written by running
- folder: true
  mode: "755"
  modified: "2026-12-29T10:32:00.035617894Z"
  path: format-3/format-3/sandboxes/agent-seoxmnuuoc77k
- mode: "644"
  modified: "2026-12-29T10:32:00.040776841Z"
  path: format-3/format-3/sandboxes/agent-seoxmnuuoc77k/draft
  text: not yet promoted
- mode: "644"
  modified: "2026-12-29T10:31:58.084328659Z"
  path: format-3/format-3/sandboxes/agent-seoxmnuuoc77k/index
  text: promoted
- mode: "644"
  modified: "2026-12-29T10:31:58.084328659Z"
  path: format-3/format-3/sandboxes/agent-seoxmnuuoc77k/new
  text: added
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:52.947111633Z"
  path: format-3/format-3/sandboxes/coder-atjjbxxcblhcd
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:08.676122729Z"
  path: format-3/format-3/sessions
- folder: true
  mode: "755"
  modified: "2026-12-29T10:31:10.063109772Z"
  path: format-3/format-3/sessions/agent-sbx-7rlmbmlhmkmjvk52
- mode: "644"
  modified: "2026-12-29T10:31:10.067619452Z"
  path: format-3/format-3/sessions/agent-sbx-7rlmbmlhmkmjvk52/note
  text: remembered
