host:
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: Workspace
  metadata:
    creationTimestamp: "2027-01-01T09:46:53Z"
    generation: 1
    name: format-4
    uid: 6c3b982e-ddeb-4ee2-ac86-c1eee8702f5d
  spec:
    namespace:
      name: format-4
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
    creationTimestamp: "2027-01-01T09:46:54Z"
    generation: 1
    name: tools
    namespace: format-4
    uid: a965858a-3f06-46e7-b814-53e473c6e742
  spec:
    sandboxes:
    - classRef:
        kind: ClusterSandboxClass
        name: format-4
      name: shell
      targetPath: projects/site
    - classRef:
        kind: ClusterSandboxClass
        name: format-4
      name: notes
      workspace: session
    - classRef:
        kind: ClusterSandboxClass
        name: format-4
      name: ended
      targetPath: projects/ended
    - classRef:
        kind: ClusterSandboxClass
        name: format-4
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
        name: browser
      connections:
      - connection: site
        role: site
      name: browser
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: AgentRuntime
  metadata:
    creationTimestamp: "2027-01-01T09:46:54Z"
    generation: 1
    name: agent
    namespace: format-4
    uid: a10db1bc-2a48-4195-aa36-ed95dd9c902c
  spec:
    sandbox:
      enabled: true
      idleTimeout: 1h0m0s
      maxConcurrent: 20
      releaseGrace: 1h0m0s
    toolRegistryRef:
      name: tools
recordedAt: "2027-01-01T09:48:31.856526643Z"
throwawayCredentials:
  key: e2b_eb664e32016d355409aa0ef13d8ec64668195de4fd18fe7c0e2c6f3c5b2737be666f726d61742d342f7468726f77617761792f6167656e74
  sandboxToken: sbx_eyJuIjoiZm9ybWF0LTQiLCJyIjoiYWdlbnQiLCJzIjoicnVubmluZyIsImgiOiJ0b29scy9kZWZhdWx0IiwiYyI6ImFnZW50LXNieC0zYW5qNGJrdWprbXNpaHRlIiwidSI6IjZhZjEzZWIyLTExMjQtNGVkOS05MTg5LTA2ODZiN2MzYjZjZCIsInQiOiJtY3AiLCJ3Ijp0cnVlfQ.935bbe7e4f21dfdd.y6ZC4oD5AvWeO7VbW61ZLmu9iBa0MveuUADMhxGAvPJk-KmB163BFEm4cu3nxhkZpOqEbDs9dNUrVAtGDsGgnBY-9haX3HINQyJA825-hTDcKK8XdXjd3Q3E-wInuWBQ5edlAXgtZ_OtRzzzlZiexoIjbZODLSNwgn6GsemNnXXUB9EfveeRcAtaFi0WRqrvvGGbl5RFsQI
volume:
- folder: true
  mode: "755"
  modified: "2027-01-01T09:46:54.16889583Z"
  path: format-4
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:01.017218179Z"
  path: format-4/format-4
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:54.217217238Z"
  path: format-4/format-4/projects
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:21.117217824Z"
  path: format-4/format-4/projects/ended
- mode: "644"
  modified: "2027-01-01T09:47:21.110872372Z"
  path: format-4/format-4/projects/ended/index
  text: promoted at the end
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:54.221950498Z"
  path: format-4/format-4/projects/guarded
- mode: "644"
  modified: "2027-01-01T09:47:54.221734853Z"
  path: format-4/format-4/projects/guarded/.gitignore
  text: |
    *.log
- mode: "644"
  modified: "2027-01-01T09:47:54.221950498Z"
  path: format-4/format-4/projects/guarded/gone
  text: removed by the proposal
- mode: "644"
  modified: "2027-01-01T09:47:54.221854444Z"
  path: format-4/format-4/projects/guarded/index
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:30.437211337Z"
  path: format-4/format-4/projects/site
- mode: "644"
  modified: "2027-01-01T09:48:30.389754482Z"
  path: format-4/format-4/projects/site/index
  text: promoted
- mode: "644"
  modified: "2027-01-01T09:48:30.389754482Z"
  path: format-4/format-4/projects/site/new
  text: added
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:27.565216648Z"
  path: format-4/format-4/sandboxes
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:30.437211337Z"
  path: format-4/format-4/sandboxes/.base
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:27.565216648Z"
  path: format-4/format-4/sandboxes/.base/.agent-lhnr7j7ikqt6a
- mode: "600"
  modified: "2027-01-01T09:48:27.497216649Z"
  path: format-4/format-4/sandboxes/.base/.agent-lhnr7j7ikqt6a/lock
- mode: "600"
  modified: "2027-01-01T09:48:30.389754482Z"
  path: format-4/format-4/sandboxes/.base/agent-lhnr7j7ikqt6a
  text: |
    {"project":"projects/site","revision":"EEYXHS3GHSQDAHP5A3SL5TWVXP","projectExisted":true,"projectInode":5342161}
    {"path":"new","kind":"file","mode":420,"group":65532,"size":5,"modified":1798796909365216616,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061","verified":1798796910388407011}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1798796909364672688,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34","verified":1798796910388407011}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:30.385216598Z"
  path: format-4/format-4/sandboxes/.promotions
- mode: "600"
  modified: "2027-01-01T09:47:21.109121748Z"
  path: format-4/format-4/sandboxes/.promotions/.54abe3622ee0d79c7d7a3fd688ac40c859c15b4b65fba6390d858c13eb4de0b7.lock
- mode: "600"
  modified: "2027-01-01T09:48:00.713217123Z"
  path: format-4/format-4/sandboxes/.promotions/.77dd4769a452258b89d1fe106a0cbc3c6196c3ae72add2996895d6967d678c1f.lock
- mode: "600"
  modified: "2027-01-01T09:48:30.385216598Z"
  path: format-4/format-4/sandboxes/.promotions/.fafad9169cb32f5b2f5804ab30d53be425db02fc3ff2dec50cbae41f31afd456.lock
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:21.120752058Z"
  path: format-4/format-4/sandboxes/.promotions/17d3b2ab-7366-43fd-a9da-82e1cdf66af7
- mode: "600"
  modified: "2027-01-01T09:47:21.120752058Z"
  path: format-4/format-4/sandboxes/.promotions/17d3b2ab-7366-43fd-a9da-82e1cdf66af7/done
  text: |
    {"answer":{"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","changed":1,"bytes":19},"details":{"changes":[{"path":"index","action":"Changed"}]},"applied":[0]}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:21.120752058Z"
  path: format-4/format-4/sandboxes/.promotions/17d3b2ab-7366-43fd-a9da-82e1cdf66af7/new
- mode: "600"
  modified: "2027-01-01T09:47:21.110872372Z"
  path: format-4/format-4/sandboxes/.promotions/17d3b2ab-7366-43fd-a9da-82e1cdf66af7/plan
  text: |
    {"project":"projects/ended","number":1,"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","directory":"sandboxes/agent-2kzj6tt55ruze","baseRevision":"EKCMUOUBJWMAUU43PRCX5T5SYF","projectExists":true}
    {"path":"index","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1798796814169365541,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1798796841109121748},"after":{"kind":"file","mode":420,"size":19,"sum":"794df6cf2acb746a7267f32d7b3110bf3757934b375c48cc1d4a6837d789b8d1"}}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:21.117217824Z"
  path: format-4/format-4/sandboxes/.promotions/17d3b2ab-7366-43fd-a9da-82e1cdf66af7/was
- mode: "644"
  modified: "2027-01-01T09:46:54.169365541Z"
  path: format-4/format-4/sandboxes/.promotions/17d3b2ab-7366-43fd-a9da-82e1cdf66af7/was/0
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:00.741217123Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20
- mode: "600"
  modified: "2027-01-01T09:48:00.735626995Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/done
  text: |
    {"answer":{"digest":"4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78","added":1,"changed":1,"removed":1,"bytes":13,"ignored":1,"proposedIn":"63d81ec6-fe9b-4f72-bd20-7b7c3519ea20"},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]}}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:00.727810999Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/files
- mode: "644"
  modified: "2027-01-01T09:48:00.722061366Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/files/index
  text: proposed
- mode: "644"
  modified: "2027-01-01T09:48:00.722061366Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/files/new
  text: added
- mode: "600"
  modified: "2027-01-01T09:48:00.729217123Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/proposal
  text: |
    {"project":"projects/guarded","revision":"5EF74HCFQAY73FHQV6J3ISJU2D","projectExisted":true,"directory":"sandboxes/agent-hpvt2qsv7xkrd","ignoredCount":1}
    {"path":"gone","kind":"file","mode":420,"group":65532,"size":23,"modified":1798796874221950498,"sum":"7c967ed6b0b3dc73791b89116430ee1421db51a61cb790923cf3057671f3d0df","verified":-1,"proposed":{"mode":420}}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1798796874221854444,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":-1,"text":1,"proposed":{"kind":"file","mode":420,"size":8,"sum":"81e766d8978e574dc9655e6143e02bb7826dd82dbe0b84c7c969e91abee021c5"}}
    {"path":"new","proposed":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:00.735626995Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/reviews
- mode: "600"
  modified: "2027-01-01T09:48:00.735626995Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/reviews/4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78
  text: |
    "4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78"
    {"path":"gone","sum":"a9bbf16a7f1b039ff134384dd3092626064158663202546d905d1389b9f6d387"}
    {"path":"index","sum":"76f3348d02be8dca5ce1bc469ae2c33d6a79dd70b21916948e691d5f388da1c0"}
    {"path":"new","sum":"5b3ca27d13b3fb6fb5a9d57a30aca08c622ca1d312856474b144cac600827427"}
- mode: "600"
  modified: "2027-01-01T09:48:00.729217123Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/texts
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:00.713217123Z"
  path: format-4/format-4/sandboxes/.promotions/63d81ec6-fe9b-4f72-bd20-7b7c3519ea20/was
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:23.925217774Z"
  path: format-4/format-4/sandboxes/.promotions/953298e3-4bbe-4535-a9c3-bc02783ba0ab
- mode: "600"
  modified: "2027-01-01T09:47:23.919757319Z"
  path: format-4/format-4/sandboxes/.promotions/953298e3-4bbe-4535-a9c3-bc02783ba0ab/done
  text: |
    {"answer":{"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},"details":{}}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:23.913563611Z"
  path: format-4/format-4/sandboxes/.promotions/953298e3-4bbe-4535-a9c3-bc02783ba0ab/new
- mode: "600"
  modified: "2027-01-01T09:47:23.913563611Z"
  path: format-4/format-4/sandboxes/.promotions/953298e3-4bbe-4535-a9c3-bc02783ba0ab/plan
  text: |
    {"project":"projects/ended","number":2,"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","directory":"sandboxes/agent-2kzj6tt55ruze","baseRevision":"YP2ARC7FS7ZTFOFSC4GQRKGYPX","projectExists":true}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:23.909217774Z"
  path: format-4/format-4/sandboxes/.promotions/953298e3-4bbe-4535-a9c3-bc02783ba0ab/was
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:05.357217041Z"
  path: format-4/format-4/sandboxes/.promotions/99bb9c4a-7309-4a86-84a5-139614820a7e
- mode: "600"
  modified: "2027-01-01T09:48:05.349217041Z"
  path: format-4/format-4/sandboxes/.promotions/99bb9c4a-7309-4a86-84a5-139614820a7e/done
  text: |
    {"answer":{"digest":"4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78","added":1,"changed":1,"removed":1,"bytes":13,"ignored":1,"proposedIn":"63d81ec6-fe9b-4f72-bd20-7b7c3519ea20"},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]}}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:30.437211337Z"
  path: format-4/format-4/sandboxes/.promotions/f6e3a81c-2035-4079-8090-f894d06169e0
- mode: "600"
  modified: "2027-01-01T09:48:30.437211337Z"
  path: format-4/format-4/sandboxes/.promotions/f6e3a81c-2035-4079-8090-f894d06169e0/done
  text: |
    {"answer":{"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","added":1,"changed":1,"removed":1,"bytes":13},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]},"applied":[0,1,2]}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:30.437211337Z"
  path: format-4/format-4/sandboxes/.promotions/f6e3a81c-2035-4079-8090-f894d06169e0/new
- mode: "600"
  modified: "2027-01-01T09:48:30.389754482Z"
  path: format-4/format-4/sandboxes/.promotions/f6e3a81c-2035-4079-8090-f894d06169e0/plan
  text: |
    {"project":"projects/site","number":1,"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","directory":"sandboxes/agent-lhnr7j7ikqt6a","baseRevision":"ZCIOJP25E5AOHO4NRQ2PQKDUWJ","projectExists":true}
    {"path":"gone","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":24,"modified":1798796814169260297,"sum":"80faf67196140dd4bc337d9ca620e8df778ee80f953d81a964715bc2137b6cbe","verified":1798796910388407011},"after":{"mode":420}}
    {"path":"index","slot":1,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1798796814169189535,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1798796910388407011},"after":{"kind":"file","mode":420,"size":8,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34"}}
    {"path":"new","slot":2,"before":{"verified":1798796910388407011},"after":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:30.433216597Z"
  path: format-4/format-4/sandboxes/.promotions/f6e3a81c-2035-4079-8090-f894d06169e0/was
- mode: "644"
  modified: "2027-01-01T09:46:54.169260297Z"
  path: format-4/format-4/sandboxes/.promotions/f6e3a81c-2035-4079-8090-f894d06169e0/was/0
  text: removed by the promotion
- mode: "644"
  modified: "2027-01-01T09:46:54.169189535Z"
  path: format-4/format-4/sandboxes/.promotions/f6e3a81c-2035-4079-8090-f894d06169e0/was/1
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:08.521218047Z"
  path: format-4/format-4/sandboxes/agent-b4giwlm5glmv7
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:08.521218047Z"
  path: format-4/format-4/sandboxes/agent-b4giwlm5glmv7/src
- mode: "644"
  modified: "2027-01-01T09:47:08.526474562Z"
  path: format-4/format-4/sandboxes/agent-b4giwlm5glmv7/src/file
  text: written by suspended
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:31.793216573Z"
  path: format-4/format-4/sandboxes/agent-lhnr7j7ikqt6a
- mode: "644"
  modified: "2027-01-01T09:48:31.798845524Z"
  path: format-4/format-4/sandboxes/agent-lhnr7j7ikqt6a/draft
  text: not yet promoted
- mode: "644"
  modified: "2027-01-01T09:48:29.364672688Z"
  path: format-4/format-4/sandboxes/agent-lhnr7j7ikqt6a/index
  text: promoted
- mode: "644"
  modified: "2027-01-01T09:48:29.365216616Z"
  path: format-4/format-4/sandboxes/agent-lhnr7j7ikqt6a/new
  text: added
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:05.245218105Z"
  path: format-4/format-4/sandboxes/agent-qy3btey2ludhh
- folder: true
  mode: "755"
  modified: "2027-01-01T09:47:05.245218105Z"
  path: format-4/format-4/sandboxes/agent-qy3btey2ludhh/src
- mode: "644"
  modified: "2027-01-01T09:47:05.251066225Z"
  path: format-4/format-4/sandboxes/agent-qy3btey2ludhh/src/file
  text: written by running
- folder: true
  mode: "755"
  modified: "2027-01-01T09:48:24.478278861Z"
  path: format-4/format-4/sandboxes/coder-435g24b6gnnd4
- folder: true
  mode: "755"
  modified: "2027-01-01T09:46:56.281349202Z"
  path: format-4/format-4/sessions
- folder: true
  mode: "755"
  modified: "2027-01-01T09:46:58.757218219Z"
  path: format-4/format-4/sessions/agent-sbx-7rlmbmlhmkmjvk52
- mode: "644"
  modified: "2027-01-01T09:46:58.763251647Z"
  path: format-4/format-4/sessions/agent-sbx-7rlmbmlhmkmjvk52/note
  text: remembered
