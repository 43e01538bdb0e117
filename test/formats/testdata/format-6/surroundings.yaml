host:
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: Workspace
  metadata:
    creationTimestamp: "2027-01-09T02:40:31Z"
    generation: 1
    name: format-6
    uid: 63d3c09d-f135-4b8c-a312-3c6a640ca633
  spec:
    namespace:
      name: format-6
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
    creationTimestamp: "2027-01-09T02:40:32Z"
    generation: 1
    name: tools
    namespace: format-6
    uid: 939dfa2d-c46e-4530-9253-acd5b8d9365e
  spec:
    sandboxes:
    - classRef:
        kind: ClusterSandboxClass
        name: format-6
      name: shell
      targetPath: projects/site
    - classRef:
        kind: ClusterSandboxClass
        name: format-6
      name: notes
      workspace: session
    - classRef:
        kind: ClusterSandboxClass
        name: format-6
      name: ended
      targetPath: projects/ended
    - classRef:
        kind: ClusterSandboxClass
        name: format-6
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
        name: volume
      name: volume
    - classRef:
        kind: SandboxClass
        name: gpu
      name: gpu
    - classRef:
        kind: SandboxClass
        name: tcp
      connections:
      - connection: tcp
        role: tcp
      - connection: internet
        role: internet
      name: tcp
    - classRef:
        kind: SandboxClass
        name: home
      name: home
      targetPath: projects/chosen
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
    creationTimestamp: "2027-01-09T02:40:32Z"
    generation: 1
    name: agent
    namespace: format-6
    uid: e6c83499-7f60-41d3-ab70-1727e250e402
  spec:
    sandbox:
      enabled: true
      idleTimeout: 1h0m0s
      maxConcurrent: 30
      maxPerSession: 3
      releaseGrace: 1h0m0s
    toolRegistryRef:
      name: tools
recordedAt: "2027-01-09T02:42:32.4685988Z"
throwawayCredentials:
  key: e2b_2b8181edf63da603ceaa4b3d7ab1a8230b172556f13cb21aed0b5c984a1c5e3e666f726d61742d362f7468726f77617761792f6167656e74
  sandboxToken: sbx_eyJuIjoiZm9ybWF0LTYiLCJyIjoiYWdlbnQiLCJzIjoicnVubmluZyIsImgiOiJ0b29scy9kZWZhdWx0IiwiYyI6ImFnZW50LXNieC0zYW5qNGJrdWprbXNpaHRlIiwidSI6ImFkOTdkZTc4LTQ4ZTctNDBkOS1hZTJmLWYzZTkyNGJjMTBmNCIsInQiOiJtY3AiLCJ3Ijp0cnVlfQ.935bbe7e4f21dfdd.h13IARZfq3pExO5ScPzhFWUA-8GArohGJ_UXDauz5bZElU4TlQ8wlVGxSBISMiuav_ujHxLOgVR7EezDAnoViTZojG9Qt2XwKiSSwGI5sOgVN8NBve88JiiUKmUEpEBPC3DfDZloX2_WDdbcDr8pbVGKz1seWueazJjdUG51LACyyyWOCR1hLRXw-5CElqAX3A1Ds5AEsnE
volume:
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:31.880034358Z"
  path: format-6
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:38.395661963Z"
  path: format-6/format-6
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:03.295665881Z"
  path: format-6/format-6/projects
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:03.299424331Z"
  path: format-6/format-6/projects/chosen
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:03.299461676Z"
  path: format-6/format-6/projects/chosen/shop
- mode: "644"
  modified: "2027-01-09T02:42:03.299461676Z"
  path: format-6/format-6/projects/chosen/shop/index
  text: of the shop
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:55.979662775Z"
  path: format-6/format-6/projects/ended
- mode: "644"
  modified: "2027-01-09T02:40:55.97647855Z"
  path: format-6/format-6/projects/ended/index
  text: promoted at the end
- folder: true
  mode: "755"
  modified: "2027-01-09T02:41:28.894409677Z"
  path: format-6/format-6/projects/guarded
- mode: "644"
  modified: "2027-01-09T02:41:28.894362106Z"
  path: format-6/format-6/projects/guarded/.gitignore
  text: |
    *.log
- mode: "644"
  modified: "2027-01-09T02:41:28.894246904Z"
  path: format-6/format-6/projects/guarded/gone
  text: removed by the proposal
- mode: "644"
  modified: "2027-01-09T02:41:28.894409677Z"
  path: format-6/format-6/projects/guarded/index
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:31.046939402Z"
  path: format-6/format-6/projects/site
- mode: "644"
  modified: "2027-01-09T02:42:31.041411768Z"
  path: format-6/format-6/projects/site/index
  text: promoted
- mode: "644"
  modified: "2027-01-09T02:42:31.041411768Z"
  path: format-6/format-6/projects/site/new
  text: added
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:28.307667035Z"
  path: format-6/format-6/sandboxes
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:31.046939402Z"
  path: format-6/format-6/sandboxes/.base
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:28.307667035Z"
  path: format-6/format-6/sandboxes/.base/.agent-fvr3np467x65r
- mode: "600"
  modified: "2027-01-09T02:42:28.291667034Z"
  path: format-6/format-6/sandboxes/.base/.agent-fvr3np467x65r/lock
- mode: "600"
  modified: "2027-01-09T02:42:31.041411768Z"
  path: format-6/format-6/sandboxes/.base/agent-fvr3np467x65r
  text: |
    {"project":"projects/site","revision":"UBX53RCYXXLQWEDUY6IQ4ZAXS2","projectExisted":true,"projectInode":5358145}
    {"path":"new","kind":"file","mode":420,"group":65532,"size":5,"modified":1799462550283190870,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061","verified":1799462551040897721}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1799462550283190870,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34","verified":1799462551040897721}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:04.301889221Z"
  path: format-6/format-6/sandboxes/.homes
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:06.53566603Z"
  path: format-6/format-6/sandboxes/.homes/shop-5gzdmxpilvvmpduj
- mode: "644"
  modified: "2027-01-09T02:42:06.541933546Z"
  path: format-6/format-6/sandboxes/.homes/shop-5gzdmxpilvvmpduj/.history
  text: ', and a history'
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:31.035667161Z"
  path: format-6/format-6/sandboxes/.promotions
- mode: "600"
  modified: "2027-01-09T02:40:55.975451678Z"
  path: format-6/format-6/sandboxes/.promotions/.54abe3622ee0d79c7d7a3fd688ac40c859c15b4b65fba6390d858c13eb4de0b7.lock
- mode: "600"
  modified: "2027-01-09T02:41:33.195664492Z"
  path: format-6/format-6/sandboxes/.promotions/.77dd4769a452258b89d1fe106a0cbc3c6196c3ae72add2996895d6967d678c1f.lock
- mode: "600"
  modified: "2027-01-09T02:42:31.035667161Z"
  path: format-6/format-6/sandboxes/.promotions/.fafad9169cb32f5b2f5804ab30d53be425db02fc3ff2dec50cbae41f31afd456.lock
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:31.046939402Z"
  path: format-6/format-6/sandboxes/.promotions/04aed9b2-76b1-4645-9a29-65a8ffcf5b29
- mode: "600"
  modified: "2027-01-09T02:42:31.046939402Z"
  path: format-6/format-6/sandboxes/.promotions/04aed9b2-76b1-4645-9a29-65a8ffcf5b29/done
  text: |
    {"answer":{"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","added":1,"changed":1,"removed":1,"bytes":13},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]},"applied":[0,1,2]}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:31.046939402Z"
  path: format-6/format-6/sandboxes/.promotions/04aed9b2-76b1-4645-9a29-65a8ffcf5b29/new
- mode: "600"
  modified: "2027-01-09T02:42:31.041411768Z"
  path: format-6/format-6/sandboxes/.promotions/04aed9b2-76b1-4645-9a29-65a8ffcf5b29/plan
  text: |
    {"project":"projects/site","number":1,"digest":"6494979ee91bb4ddebd4acaaffb06039f15dec34cf1a7cdb68ba1f9b02e841e1","directory":"sandboxes/agent-fvr3np467x65r","baseRevision":"ZBQHW3CLRJ4PLT25KBKHGNQANR","projectExists":true}
    {"path":"gone","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":24,"modified":1799462431880303139,"sum":"80faf67196140dd4bc337d9ca620e8df778ee80f953d81a964715bc2137b6cbe","verified":1799462551040897721},"after":{"mode":420}}
    {"path":"index","slot":1,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1799462431880218793,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1799462551040897721},"after":{"kind":"file","mode":420,"size":8,"sum":"348f71b67f2d742317773fc33fa48fa65f4a016adc8ce1a5afdbc50ce33b2c34"}}
    {"path":"new","slot":2,"before":{"verified":1799462551040897721},"after":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:31.043667161Z"
  path: format-6/format-6/sandboxes/.promotions/04aed9b2-76b1-4645-9a29-65a8ffcf5b29/was
- mode: "644"
  modified: "2027-01-09T02:40:31.880303139Z"
  path: format-6/format-6/sandboxes/.promotions/04aed9b2-76b1-4645-9a29-65a8ffcf5b29/was/0
  text: removed by the promotion
- mode: "644"
  modified: "2027-01-09T02:40:31.880218793Z"
  path: format-6/format-6/sandboxes/.promotions/04aed9b2-76b1-4645-9a29-65a8ffcf5b29/was/1
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-09T02:41:33.211664493Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e
- mode: "600"
  modified: "2027-01-09T02:41:33.209436153Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/done
  text: |
    {"answer":{"digest":"4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78","added":1,"changed":1,"removed":1,"bytes":13,"ignored":1,"proposedIn":"3d832d9d-8939-4cde-b290-e779c5715c7e"},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]}}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:41:33.204699969Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/files
- mode: "644"
  modified: "2027-01-09T02:41:33.199664492Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/files/index
  text: proposed
- mode: "644"
  modified: "2027-01-09T02:41:33.199664492Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/files/new
  text: added
- mode: "600"
  modified: "2027-01-09T02:41:33.204699969Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/proposal
  text: |
    {"project":"projects/guarded","revision":"BN6COU4PFVBHCSHIUF3VICSG2V","projectExisted":true,"directory":"sandboxes/agent-zk5zcpqlwnad7","ignoredCount":1,"ignored":[{"path":"test.log","action":"Ignored"}]}
    {"path":"gone","kind":"file","mode":420,"group":65532,"size":23,"modified":1799462488894246904,"sum":"7c967ed6b0b3dc73791b89116430ee1421db51a61cb790923cf3057671f3d0df","verified":-1,"proposed":{"mode":420}}
    {"path":"index","kind":"file","mode":420,"group":65532,"size":8,"modified":1799462488894409677,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":-1,"text":1,"proposed":{"kind":"file","mode":420,"size":8,"sum":"81e766d8978e574dc9655e6143e02bb7826dd82dbe0b84c7c969e91abee021c5"}}
    {"path":"new","proposed":{"kind":"file","mode":420,"size":5,"sum":"279b8a60f444fa8b6275687ce7e44363d97f72f88e4a3285baf0d9ed812e4061"}}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:41:33.209436153Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/reviews
- mode: "600"
  modified: "2027-01-09T02:41:33.209436153Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/reviews/4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78
  text: |
    "4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78"
    {"path":"gone","sum":"a9bbf16a7f1b039ff134384dd3092626064158663202546d905d1389b9f6d387"}
    {"path":"index","sum":"76f3348d02be8dca5ce1bc469ae2c33d6a79dd70b21916948e691d5f388da1c0"}
    {"path":"new","sum":"5b3ca27d13b3fb6fb5a9d57a30aca08c622ca1d312856474b144cac600827427"}
- mode: "600"
  modified: "2027-01-09T02:41:33.204699969Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/texts
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-09T02:41:33.195664492Z"
  path: format-6/format-6/sandboxes/.promotions/3d832d9d-8939-4cde-b290-e779c5715c7e/was
- folder: true
  mode: "755"
  modified: "2027-01-09T02:41:35.554072651Z"
  path: format-6/format-6/sandboxes/.promotions/5808995b-74f0-4e28-b8fb-26a3b94f6fb2
- mode: "600"
  modified: "2027-01-09T02:41:35.554072651Z"
  path: format-6/format-6/sandboxes/.promotions/5808995b-74f0-4e28-b8fb-26a3b94f6fb2/done
  text: |
    {"answer":{"digest":"4784c182b66897bbe43458d768e8a23867370b4ef79c9b976dd153e7d3235a78","added":1,"changed":1,"removed":1,"bytes":13,"ignored":1,"proposedIn":"3d832d9d-8939-4cde-b290-e779c5715c7e"},"details":{"changes":[{"path":"gone","action":"Removed"},{"path":"index","action":"Changed"},{"path":"new","action":"Added"}]}}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:58.337906187Z"
  path: format-6/format-6/sandboxes/.promotions/64943dcd-f70b-4f7e-b7cb-681b8c57cc05
- mode: "600"
  modified: "2027-01-09T02:40:58.337906187Z"
  path: format-6/format-6/sandboxes/.promotions/64943dcd-f70b-4f7e-b7cb-681b8c57cc05/done
  text: |
    {"answer":{"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},"details":{}}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:58.332281478Z"
  path: format-6/format-6/sandboxes/.promotions/64943dcd-f70b-4f7e-b7cb-681b8c57cc05/new
- mode: "600"
  modified: "2027-01-09T02:40:58.332281478Z"
  path: format-6/format-6/sandboxes/.promotions/64943dcd-f70b-4f7e-b7cb-681b8c57cc05/plan
  text: |
    {"project":"projects/ended","number":2,"digest":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","directory":"sandboxes/agent-iwtxhkkyvcjww","baseRevision":"3LDV6HWZYLJZZ7AL2ZSB7UOPVZ","projectExists":true}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:58.327662883Z"
  path: format-6/format-6/sandboxes/.promotions/64943dcd-f70b-4f7e-b7cb-681b8c57cc05/was
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:55.985111746Z"
  path: format-6/format-6/sandboxes/.promotions/fdebe461-8a98-4bc7-a264-2dac853bfdfe
- mode: "600"
  modified: "2027-01-09T02:40:55.985111746Z"
  path: format-6/format-6/sandboxes/.promotions/fdebe461-8a98-4bc7-a264-2dac853bfdfe/done
  text: |
    {"answer":{"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","changed":1,"bytes":19},"details":{"changes":[{"path":"index","action":"Changed"}]},"applied":[0]}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:55.985111746Z"
  path: format-6/format-6/sandboxes/.promotions/fdebe461-8a98-4bc7-a264-2dac853bfdfe/new
- mode: "600"
  modified: "2027-01-09T02:40:55.97647855Z"
  path: format-6/format-6/sandboxes/.promotions/fdebe461-8a98-4bc7-a264-2dac853bfdfe/plan
  text: |
    {"project":"projects/ended","number":1,"digest":"84e4ef93d66dfb868447026fa2f7347330bddc1aa962cfa03365078a4e77806e","directory":"sandboxes/agent-iwtxhkkyvcjww","baseRevision":"CUF5RLQV4SJNVCMRJZJQ6S2RQD","projectExists":true}
    {"path":"index","slot":0,"before":{"kind":"file","mode":420,"group":65532,"size":8,"modified":1799462431880387134,"sum":"0682c5f2076f099c34cfdd15a9e063849ed437a49677e6fcc5b4198c76575be5","verified":1799462455975451678},"after":{"kind":"file","mode":420,"size":19,"sum":"794df6cf2acb746a7267f32d7b3110bf3757934b375c48cc1d4a6837d789b8d1"}}
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:55.979662775Z"
  path: format-6/format-6/sandboxes/.promotions/fdebe461-8a98-4bc7-a264-2dac853bfdfe/was
- mode: "644"
  modified: "2027-01-09T02:40:31.880387134Z"
  path: format-6/format-6/sandboxes/.promotions/fdebe461-8a98-4bc7-a264-2dac853bfdfe/was/0
  text: original
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:44.495662245Z"
  path: format-6/format-6/sandboxes/agent-dmm2xj2qf7cxq
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:44.495662245Z"
  path: format-6/format-6/sandboxes/agent-dmm2xj2qf7cxq/src
- mode: "644"
  modified: "2027-01-09T02:40:44.501864737Z"
  path: format-6/format-6/sandboxes/agent-dmm2xj2qf7cxq/src/file
  text: written by suspended
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:32.427667225Z"
  path: format-6/format-6/sandboxes/agent-fvr3np467x65r
- mode: "644"
  modified: "2027-01-09T02:42:32.434025379Z"
  path: format-6/format-6/sandboxes/agent-fvr3np467x65r/draft
  text: not yet promoted
- mode: "644"
  modified: "2027-01-09T02:42:30.28319087Z"
  path: format-6/format-6/sandboxes/agent-fvr3np467x65r/index
  text: promoted
- mode: "644"
  modified: "2027-01-09T02:42:30.28319087Z"
  path: format-6/format-6/sandboxes/agent-fvr3np467x65r/new
  text: added
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:41.155662091Z"
  path: format-6/format-6/sandboxes/agent-whqyxvck6x42o
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:41.159662091Z"
  path: format-6/format-6/sandboxes/agent-whqyxvck6x42o/src
- mode: "644"
  modified: "2027-01-09T02:40:41.163149411Z"
  path: format-6/format-6/sandboxes/agent-whqyxvck6x42o/src/file
  text: written by running
- folder: true
  mode: "755"
  modified: "2027-01-09T02:42:26.651666958Z"
  path: format-6/format-6/sandboxes/coder-qq7ek6ewins4d
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:34.79594134Z"
  path: format-6/format-6/sessions
- folder: true
  mode: "755"
  modified: "2027-01-09T02:40:36.547661878Z"
  path: format-6/format-6/sessions/agent-sbx-7rlmbmlhmkmjvk52
- mode: "644"
  modified: "2027-01-09T02:40:36.554637194Z"
  path: format-6/format-6/sessions/agent-sbx-7rlmbmlhmkmjvk52/note
  text: remembered
