apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: sandbox-apiserver
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
# severity is critical where agents get no sandboxes, sandboxes are not what their class promises, or files are about to
# be lost: somebody should look now. warning is for the day, info for whoever looks at the dashboard.
spec:
  groups:
    - name: sandbox-omnia.availability
      rules:
        - alert: SandboxAPIServiceUnavailable
          # kube-apiserver's own word.
          expr: max by (name) (aggregator_unavailable_apiservice{name="v1alpha1.sandbox.omnia"}) == 1
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: The APIService {{ $labels.name }} is unavailable
            description: >-
              kube-apiserver does not reach the sandbox server. Sandboxes run on; nobody acquires, touches or releases one,
              and no namespace of the cluster can be deleted. The APIService's Available condition says why:
              docs/troubleshooting.md, "The API does not answer".
        - alert: SandboxServerAbsent
          expr: absent(up{job="sandbox-apiserver", metrics_path="/metrics"} == 1)
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: No sandbox server answers Prometheus
            description: >-
              Either none runs, or Prometheus may not read their metrics. If the APIService is available, it is the latter:
              give Prometheus' ServiceAccount omnia-sandboxes:metrics-reader. If not, look at the pods in sandbox-system:
              docs/troubleshooting.md, "The API does not answer".
        - alert: SandboxServerDown
          expr: up{job="sandbox-apiserver", metrics_path="/metrics"} == 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The sandbox server {{ $labels.pod }} does not answer
            description: >-
              One replica less serves, and fewer may fail before nobody serves. Its events and the end of its log say why:
              docs/operate/availability.md, "More than one replica".
        - alert: SandboxServerRestarts
          expr: changes(process_start_time_seconds{job="sandbox-apiserver", metrics_path="/metrics"}[1h]) > 2
          labels:
            severity: warning
          annotations:
            summary: The sandbox server {{ $labels.pod }} started {{ $value }} times in an hour
            description: >-
              It ends where its storage, its serving certificate or its memory does. The last line of the earlier container's
              log (kubectl logs --previous) says which: docs/operate/storage.md, "Embedded or external etcd" and
              docs/operate/install.md, "Certificates".
        - alert: SandboxServingCertificateEnds
          expr: min by (pod) (sandbox_omnia_serving_certificate_expiration_timestamp_seconds) - time() < 14 * 86400
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: The serving certificate of {{ $labels.pod }} ends in {{ $value | humanizeDuration }}
            description: >-
              The server renews it 30 days before its end, and did not. Its log says why: mostly it may not write the Secret
              or the APIService: docs/operate/install.md, "Certificates".
        - alert: SandboxStoreUnconfirmed
          expr: time() - min by (pod) (sandbox_omnia_store_confirmed_timestamp_seconds) > 300
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.pod }} has not found its store confirmed for {{ $value | humanizeDuration }}'
            description: >-
              etcd or the host's ConfigMap of the store does not answer. While it is so, no sandbox of a claim that is gone is
              removed, and a lost store would go unnoticed. The server's log says which: docs/operate/storage.md, "A lost store".
        # What proxy answers is the sandbox's doing.
        - alert: SandboxRequestsFail
          expr: |-
            sum by (resource, subresource) (rate(apiserver_request_total{job="sandbox-apiserver", group="sandbox.omnia", subresource!="proxy", code=~"5.."}[5m]))
            / sum by (resource, subresource) (rate(apiserver_request_total{job="sandbox-apiserver", group="sandbox.omnia"}[5m]))
            > 0.05
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value | humanizePercentage }} of the requests for {{ $labels.resource }}/{{ $labels.subresource }} fail"
            description: >-
              The server answers with 500 and more. Mostly its storage does not answer, or an admission policy or a webhook
              fails: the server's log names the error. docs/operate/storage.md, "Embedded or external etcd" and
              docs/operate/monitoring.md, "Logs and audit".

    - name: sandbox-omnia.acquire
      rules:
        - alert: SandboxAcquiresFail
          expr: |-
            sum(rate(sandbox_omnia_acquire_duration_seconds_count{outcome="error"}[5m]))
            / sum(rate(sandbox_omnia_acquire_duration_seconds_count[5m]))
            > 0.05
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value | humanizePercentage }} of the acquires fail"
            description: >-
              These are errors, not refusals: the storage, the host's API server, an admission policy, or the keys at
              --delegation-jwks. The server's log has the error of each: docs/operate/monitoring.md, "Logs and audit".
        - alert: SandboxAcquiresSlow
          expr: histogram_quantile(0.9, sum by (le) (rate(sandbox_omnia_acquire_duration_seconds_bucket{outcome="bound"}[10m]))) > 10
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: One in ten acquires takes longer than {{ $value | humanizeDuration }}
            description: >-
              Agents wait for their tools. If claims take as long to become Bound, pods are slow to be placed, pulled or ready;
              if claims are Queued, runtimes are at their ceilings. What the claims wait for stands in their Ready condition:
              docs/troubleshooting.md, "A sandbox does not start".
        - alert: SandboxAcquiresUnbound
          expr: |-
            sum(rate(sandbox_omnia_acquire_duration_seconds_count{outcome="unbound"}[10m]))
            / sum(rate(sandbox_omnia_acquire_duration_seconds_count[10m]))
            > 0.5
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanizePercentage }} of the acquires end without a sandbox"
            description: >-
              More than half of the callers are told to ask again: their claims are Queued or Pending for longer than a call
              waits. kubectl get sbclaim -A says what for: docs/reference/lifecycle.md, "The queue" and
              docs/troubleshooting.md, "A sandbox does not start".
        - alert: SandboxWaitersNearLimit
          # 170 is the default of --max-waiters. One namespace gets half of them.
          expr: max by (pod, sandbox_namespace) (sandbox_omnia_namespace_waiting_acquires) > 0.4 * 170
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} acquires of {{ $labels.sandbox_namespace }} wait in {{ $labels.pod }}"
            description: >-
              When half of --max-waiters acquires of one namespace wait, its further ones are told at once to ask again, so
              callers poll. Find out what they wait for before raising it: docs/operate/availability.md, "Priority and Fairness".
        - alert: SandboxAllWaitersNearLimit
          expr: max by (pod) (sandbox_omnia_waiting_acquires) > 0.8 * 170
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} acquires of all namespaces wait in {{ $labels.pod }}"
            description: >-
              When --max-waiters acquires wait, further ones are told at once to ask again. The dashboard shows whose they
              are: docs/operate/availability.md, "Priority and Fairness".

    - name: sandbox-omnia.claims
      rules:
        - alert: SandboxTimeToBoundLong
          expr: histogram_quantile(0.9, sum by (le) (rate(sandbox_omnia_claim_time_to_bound_seconds_bucket[15m]))) > 60
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: One in ten claims takes longer than {{ $value | humanizeDuration }} to become Bound
            description: >-
              From a claim's creation, its time in the queue included. If the queue is empty, it is the pods: no room on the
              nodes, slow pulls, large projects to copy, readiness that comes late: docs/troubleshooting.md, "A sandbox does not start".
        - alert: SandboxQueueOld
          expr: max by (sandbox_namespace) (sandbox_omnia_namespace_queue_oldest_age_seconds) > 600
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: A claim in {{ $labels.sandbox_namespace }} has been Queued for {{ $value | humanizeDuration }}
            description: >-
              Its runtime is at maxConcurrent, or its session at a limit; the claim's Ready condition says which. Raise the
              runtime's maxConcurrent, or see why its Bound claims are not released: docs/reference/lifecycle.md, "The queue".
        - alert: SandboxQueueDeep
          expr: sum by (sandbox_namespace) (sandbox_omnia_namespace_queue_depth) > 100
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} claims are Queued in {{ $labels.sandbox_namespace }}"
            description: >-
              More sandboxes are asked for than the runtimes' maxConcurrent allows, for a quarter of an hour:
              docs/reference/lifecycle.md, "The queue".
        - alert: SandboxQueueWaitExceeded
          expr: sum by (sandbox_namespace) (increase(sandbox_omnia_namespace_queue_timeouts_total[30m])) > 3
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanize }} claims in {{ $labels.sandbox_namespace }} failed in half an hour because they were Queued for too long"
            description: >-
              Agents got no sandbox at all. Raise the runtimes' maxConcurrent, or see why Bound claims are not released:
              docs/reference/lifecycle.md, "The queue".
        - alert: SandboxesNeverReady
          expr: sum(increase(sandbox_omnia_claims_ended_total{cause="SandboxNeverReady"}[30m])) > 3
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanize }} sandboxes did not become ready in time in half an hour"
            description: >-
              Their pods were not placed, did not start, or did not report ready. The claims' Ready condition quotes the
              scheduler, the kubelet or whoever refused the pod:
              docs/troubleshooting.md, "A sandbox does not start".
        - alert: SandboxClaimsFailed
          expr: sum by (reason) (sandbox_omnia_claims{phase="Failed"}) > 10
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} claims are Failed: {{ $labels.reason }}"
            description: >-
              Failed claims are removed after a while, so these are new ones all the time. What the reason means stands in
              docs/reference/api/sandboxclaim.md, "Reasons of the Ready condition of a Failed claim"; the condition's message says what to do.
        - alert: SandboxesEndIdle
          expr: |-
            sum(increase(sandbox_omnia_claims_ended_total{cause="Idle"}[6h])) > 20
            and sum(increase(sandbox_omnia_claims_ended_total{cause="Idle"}[6h])) > sum(increase(sandbox_omnia_claims_ended_total{cause="Released"}[6h]))
          labels:
            severity: info
          annotations:
            summary: "{{ $value | humanize }} sandboxes of the last six hours ended because nobody used them, more than were released"
            description: >-
              Agents do not release what they no longer need, so that it counts against their ceiling for the idle timeout:
              docs/reference/lifecycle.md, "Use, release and expiry".
        - alert: SandboxCallersGiveUp
          expr: sum by (cause) (increase(sandbox_omnia_withdrawals_total{cause=~"hung_up|lease_expired"}[30m])) > 20
          labels:
            severity: info
          annotations:
            summary: "{{ $value | humanize }} claims of half an hour were withdrawn: {{ $labels.cause }}"
            description: >-
              Whoever waited for them hung up or never asked again. Callers whose own deadline is shorter than the queue is
              long look like this, and so do agents that crash: docs/reference/lifecycle.md, "The queue".

    - name: sandbox-omnia.pools
      rules:
        - alert: SandboxPoolsEmpty
          expr: sum(sandbox_omnia_pools_empty) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} SandboxPools have no sandbox ready"
            description: >-
              New conversations wait until a sandbox has started for them. kubectl get sbp -A shows the pools with READY 0, and the
              reason; with -o wide, the message says what to do: docs/use/classes.md, "Pools".

    - name: sandbox-omnia.snapshots
      rules:
        - alert: SandboxSuspensionsOverdue
          expr: sum(sandbox_omnia_claims_suspension_overdue) > 0
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} sandboxes cannot be suspended, and keep their stopped pods"
            description: >-
              They run no commands, and count against maxConcurrent until a retry succeeds or their retention ends.
              kubectl sandbox ls -A shows them with the warning SuspensionFailed:
              docs/troubleshooting.md, "A snapshot or a suspension fails".
        - alert: SandboxFilesLost
          expr: sum(increase(sandbox_omnia_claims_ended_total{cause="SuspensionFailed"}[1h])) > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanize }} sandboxes ended in the last hour because they could not be suspended"
            description: >-
              Their files are lost. The Event Reaped on each one's runtime names the claim and the cause:
              docs/troubleshooting.md, "A snapshot or a suspension fails".
        - alert: SandboxSnapshotsFail
          # OriginLost only means that the sandbox ended first.
          expr: sum by (reason) (increase(sandbox_omnia_snapshots_total{reason!~"Stored|OriginLost"}[30m])) > 3
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanize }} snapshots failed in half an hour: {{ $labels.reason }}"
            description: >-
              Forks, builds and suspensions fail with them. kubectl get sandboxsnapshots -A -o wide shows the recent
              ones: docs/troubleshooting.md, "A snapshot or a suspension fails".
        - alert: SandboxSnapshotStoreFilling
          # The last fifth of the default volume is reserved for suspensions.
          expr: |-
            min(
              kubelet_volume_stats_available_bytes{persistentvolumeclaim="sandbox-snapshot-store"}
                / kubelet_volume_stats_capacity_bytes{persistentvolumeclaim="sandbox-snapshot-store"}
            ) < 0.3
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The snapshot store's volume has {{ $value | humanizePercentage }} of its space left
            description: >-
              New snapshots will soon fail in every namespace, and then suspensions. Enlarge it, or delete snapshots:
              docs/troubleshooting.md, "The snapshot store fills up".
        - alert: SandboxSnapshotsNearLimit
          expr: max by (sandbox_namespace) (sandbox_omnia_namespace_snapshot_usage_ratio) > 0.7
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The snapshots of {{ $labels.sandbox_namespace }} take {{ $value | humanizePercentage }} of its limit
            description: >-
              Its new snapshots fail at 80%, and its suspensions at the limit. Delete some, or raise
              --snapshot-namespace-size: docs/troubleshooting.md, "The snapshot store fills up".

    - name: sandbox-omnia.workspaces
      rules:
        - alert: SandboxWorkspaceVolumeFull
          # Each kubelet whose pods mount a volume reports it, if its driver gives figures. One without inodes gives NaN.
          expr: |-
            min by (namespace, persistentvolumeclaim) (
              kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"workspace-.+-content"}
                / kubelet_volume_stats_capacity_bytes{persistentvolumeclaim=~"workspace-.+-content"} < 0.1
              or kubelet_volume_stats_inodes_free{persistentvolumeclaim=~"workspace-.+-content"}
                / kubelet_volume_stats_inodes{persistentvolumeclaim=~"workspace-.+-content"} < 0.1
            )
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The workspace volume of {{ $labels.namespace }} has {{ $value | humanizePercentage }} of its space or inodes left
            description: >-
              When it is full, the namespace's agents cannot write, and new sandboxes and promotions fail. Enlarge
              {{ $labels.persistentvolumeclaim }}, or free space: docs/operate/storage.md, "A full volume".
        - alert: SandboxWorkNotPromoted
          # Any other promotion has a caller, who is told.
          expr: sum by (phase) (increase(sandbox_omnia_promotions_total{cause=~"Idle|Released|Final", phase!="Completed"}[1h])) > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanize }} promotions at the end of a claim ended as {{ $labels.phase }} in the last hour"
            description: >-
              An agent's work is not in its project, and is kept for a retry. This alert ends after an hour, even if nobody
              has retried. kubectl get pver -A -o wide says why: docs/use/review.md, "Retry".
        - alert: SandboxProposalsExpiring
          expr: sum by (project_namespace, project) (sandbox_omnia_proposals_pending{expiring="true"}) > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanize }} proposals for {{ $labels.project }} in namespace {{ $labels.project_namespace }} are about to expire"
            description: >-
              Their changes are dropped unless somebody approves them. kubectl sandbox review -n {{ $labels.project_namespace }}
              lists them: docs/use/review.md, "Decide".
        - alert: SandboxPromotionsOverdue
          # The pod of a large promotion may run for 15 minutes.
          expr: sum(sandbox_omnia_workspace_overdue{command="promote"}) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} promotions have not ended after five minutes"
            description: >-
              Their projects lack the work, or have only a part of it if the promotion was interrupted. kubectl get pver -A -o wide
              says what they wait for: docs/operate/storage.md, "Workspace pods".
        - alert: SandboxRemovalsOverdue
          expr: sum(sandbox_omnia_workspace_overdue{command="remove"}) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} directories of deleted objects have not been removed after five minutes"
            description: >-
              They take space, and their objects stay Terminating. The Event FilesNotRemoved on the PersistentVolumeClaim says why:
              docs/operate/storage.md, "Workspace pods".
        - alert: SandboxDirectoriesUnowned
          expr: sum(sandbox_omnia_workspace_unowned_directories) > 0
          for: 1h
          labels:
            severity: info
          annotations:
            summary: "{{ $value }} directories on workspace volumes belong to no object"
            description: >-
              The store was lost or restored, or somebody removed a finalizer. They may hold work, so the server never removes
              them. The leader's log names them: docs/operate/storage.md, "Unowned directories".

    - name: sandbox-omnia.sessions
      rules:
        - alert: SandboxUsageReportsLost
          expr: sum(increase(sandbox_omnia_usage_reports_total{result="Lost"}[1h])) > 0
          labels:
            severity: warning
          annotations:
            summary: The usage of {{ $value | humanize }} agent sessions was not recorded in the last hour
            description: >-
              The receiver of --usage-report-url did not take their reports, and the server has given up. Repair it, and enter
              them from the sessions' status while that is kept: docs/reference/protocols.md, "The usage receiver".

    - name: sandbox-omnia.isolation
      rules:
        - alert: SandboxIsolationWeakened
          expr: sum(sandbox_omnia_claims_weakened) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} sandboxes may reach, or be reached by, more than their class allows"
            description: >-
              Another NetworkPolicy selects their pods, and policies only ever add. The claims' IsolationWeakened condition
              names it: narrow its podSelector, or allow in the class what it allows. docs/security.md, "What a sandbox reaches".
        - alert: SandboxEgressUnresolved
          expr: sum(sandbox_omnia_claims_egress_unresolved) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} sandboxes cannot reach something that their class allows"
            description: >-
              A Service that the class names is not there, or does not say which pods it leads to, so that it is not allowed. The
              claims' EgressResolved condition names it: docs/reference/api/sandboxclaim.md, "Reasons of the EgressResolved condition".

    - name: sandbox-omnia.controllers
      rules:
        - alert: SandboxControllersWithoutLeader
          # The queue's depth is given by the replica that holds the Lease alone.
          expr: absent(sandbox_omnia_queue_depth) and max(up{job="sandbox-apiserver", metrics_path="/metrics"}) == 1
          for: 3m
          labels:
            severity: critical
          annotations:
            summary: No sandbox server runs the controllers
            description: >-
              Bound sandboxes are found, touched and released; no new one comes, and none is reaped. Who holds the Lease
              sandbox-system/sandbox-apiserver, and does its log say why its controllers ended?
              docs/operate/availability.md, "More than one replica".
        - alert: SandboxControllersWithTwoLeaders
          expr: count(sandbox_omnia_queue_depth) > 1
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} sandbox servers run the controllers"
            description: >-
              Only the holder of the Lease should. Delete the pods that are not its holder, which costs nobody a sandbox:
              docs/operate/availability.md, "More than one replica".
        - alert: SandboxReconcilesFail
          expr: |-
            sum by (controller) (rate(controller_runtime_reconcile_total{job="sandbox-apiserver", result="error"}[10m]))
            / sum by (controller) (rate(controller_runtime_reconcile_total{job="sandbox-apiserver"}[10m]))
            > 0.2
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanizePercentage }} of the reconciles of {{ $labels.controller }} fail"
            description: >-
              They are tried again with a growing delay, so claims move late or not at all. The leader's log names the errors;
              mostly a permission is missing or a webhook refuses: docs/security.md, "What the server may do" and
              docs/operate/monitoring.md, "Logs and audit".
        - alert: SandboxReconcileStuck
          # A reconcile is cut off after a minute.
          expr: max by (controller) (workqueue_longest_running_processor_seconds{job="sandbox-apiserver", metrics_path="/metrics/controllers"}) > 120
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: A reconcile of {{ $labels.controller }} has run for {{ $value | humanizeDuration }}
            description: >-
              It should have been cut off. Take a profile of goroutines from /debug/pprof of the leader, then delete its pod:
              another replica takes over. docs/operate/availability.md, "More than one replica".
        - alert: SandboxWorkqueueDeep
          expr: sum by (controller) (workqueue_depth{job="sandbox-apiserver", metrics_path="/metrics/controllers"}) > 100
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} objects wait to be reconciled by {{ $labels.controller }}"
            description: >-
              The controllers do not keep up: the host's API server is slow, or --kube-api-qps is too low for so many claims.
              The sweeper waits for session-api instead: docs/reference/flags.md, "sandbox-apiserver".
        - alert: SandboxHostRequestsFail
          expr: |-
            sum by (host) (rate(rest_client_requests_total{job="sandbox-apiserver", code=~"5..|429|<error>"}[5m]))
            / sum by (host) (rate(rest_client_requests_total{job="sandbox-apiserver"}[5m]))
            > 0.05
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanizePercentage }} of the sandbox servers' requests to {{ $labels.host }} fail"
            description: >-
              The host's API server does not answer, or has no room for them. Bound sandboxes run on; new ones wait. If it is
              the loopback's address, it is the server itself: docs/operate/availability.md, "When the APIService is unavailable" and
              docs/operate/availability.md, "Priority and Fairness".

    - name: sandbox-omnia.storage
      rules:
        - alert: SandboxEtcdRequestsFail
          expr: |-
            sum by (operation) (rate(etcd_request_errors_total{job="sandbox-apiserver"}[5m]))
            / sum by (operation) (rate(etcd_requests_total{job="sandbox-apiserver"}[5m]))
            > 0.01
          for: 10m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value | humanizePercentage }} of the {{ $labels.operation }} requests to etcd fail"
            description: >-
              Acquires, touches and releases fail with them. Is etcd there, is its quota used up, does its certificate still
              hold? docs/operate/storage.md, "Embedded or external etcd".
        - alert: SandboxEtcdSlow
          expr: histogram_quantile(0.99, sum by (operation, le) (rate(etcd_request_duration_seconds_bucket{job="sandbox-apiserver"}[5m]))) > 0.5
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: One in a hundred {{ $labels.operation }} requests to etcd takes longer than {{ $value | humanizeDuration }}
            description: >-
              Each acquire of a new claim waits for a write that is on disk. Mostly the disk is slow, or shared with something
              busy; with an etcd cluster, look at the network between its members as well: docs/operate/storage.md, "Embedded or external etcd".
        - alert: SandboxStorageNearQuota
          # 2147483648 is the default of --embedded-etcd-quota-bytes, and of etcd's own quota.
          expr: max by (pod, storage_cluster_id) (apiserver_storage_size_bytes{job="sandbox-apiserver"}) > 0.8 * 2147483648
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The store's database is {{ $value | humanize1024 }}B large
            description: >-
              At its quota every write is refused, deletions as well. Delete claims and classes that nobody needs, or raise
              --embedded-etcd-quota-bytes and the volume with it. The embedded etcd then recovers by itself; an etcd cluster must be
              defragmented and its alarm disarmed:
              docs/operate/storage.md, "Embedded or external etcd".
        - alert: SandboxWatchersTerminated
          expr: sum by (resource) (increase(apiserver_terminated_watchers_total{job="sandbox-apiserver", group="sandbox.omnia"}[15m])) > 10
          labels:
            severity: warning
          annotations:
            summary: "{{ $value | humanize }} watches of {{ $labels.resource }} were ended because they did not keep up"
            description: >-
              Whoever watches gets its events late and lists again, which costs the server more still. A server without
              processor time looks like this, and so does a client that does not read:
              docs/reference/telemetry.md, "Metrics of the server".
