# Alert rules for etcd clusters. They read `quarterdeck exporter`, the members' own metrics, or both: figures with the label `member` come from an exporter.
# Names, limits and times are those of `quarterdeck attach --alerts`. They replace etcd's own rules, which take the exporter for a member.
groups:
  - name: quarterdeck-targets
    rules:
      # Members that Prometheus reads itself while an exporter reports on them, too. Without this series each alert would come twice.
      - record: quarterdeck:exported_target
        expr: |
          group by (job, instance) (
            max_over_time(etcd_server_id{member=""}[1d])
              and on (server_id) (max_over_time(etcd_server_id{member!=""}[1d]) and on (job, instance) quarterdeck_exporter_build_info)
          )
      # Members that Prometheus alone reads: 1 if it reaches them. A target belongs to a cluster if another one of its job does.
      - record: quarterdeck:member_target_up
        expr: |
          up and on (job) group by (job) (max_over_time(etcd_server_has_leader{member=""}[1d]))
            unless on (job, instance) quarterdeck:exported_target
            unless on (job, instance) max_over_time(quarterdeck_exporter_build_info[1d])

  - name: quarterdeck-quorum
    rules:
      - alert: etcdInsufficientMembers
        expr: |
          quarterdeck_problem{problem="etcdInsufficientMembers"}
            or sum without (instance, pod) (quarterdeck:member_target_up) < (count without (instance, pod) (quarterdeck:member_target_up) + 1) / 2
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.cluster $labels.instance $labels.job }}: no quorum"
          description: Too few voting members work together. Writes wait. quarterdeck attach --alerts has the evidence.

      - alert: etcdNoLeader
        expr: |
          quarterdeck_problem{problem="etcdNoLeader"}
            or etcd_server_has_leader{member=""} == 0 unless on (job, instance) quarterdeck:exported_target
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.subject $labels.instance }} has no leader"
          description: >-
            {{ if $labels.subject }}{{ $labels.subject }} is cut off from the other members.{{ else }}Writes and linearizable reads wait.{{ end }}
            quarterdeck attach --alerts has the evidence.

      - alert: etcdMembersDown
        expr: quarterdeck_problem{problem="etcdMembersDown"} or quarterdeck:member_target_up == 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.subject $labels.instance }} is down or hangs"
          description: >-
            {{ with printf "quarterdeck_voters_working{job=%q,instance=%q}" $labels.job $labels.instance | query }}{{ . | first | value }} voting members work{{ end }}
            {{- with printf "quarterdeck_voters_needed{job=%q,instance=%q}" $labels.job $labels.instance | query }}, {{ . | first | value }} are needed. {{ end -}}
            quarterdeck attach --alerts has the evidence.

      # One missing member of three has an alert of its own.
      - alert: quarterdeckNoSpareMember
        expr: |
          (
            quarterdeck_voters_working == quarterdeck_voters_needed and quarterdeck_voters > 2
              unless on (job, instance) (
                quarterdeck_voters - quarterdeck_voters_working == 1
                  and on (job, instance) quarterdeck_problem{problem=~"etcdMembersDown|etcdNoLeader|quarterdeckMembersUnseen"}
              )
          )
            or (
              sum without (instance, pod) (quarterdeck:member_target_up) == floor(count without (instance, pod) (quarterdeck:member_target_up) / 2) + 1
                and count without (instance, pod) (quarterdeck:member_target_up == 0) > 1
            )
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.cluster $labels.instance $labels.job }}: one more failure stops all writes"
          description: Just enough voting members work together. Start the missing ones, or remove those that never will.

      - alert: quarterdeckTwoClusters
        expr: quarterdeck_problem{problem="quarterdeckTwoClusters"}
        annotations:
          summary: "{{ or $labels.cluster $labels.instance }}: the endpoints lead to two clusters"
          description: Clients get different data from each. quarterdeck attach names both.

      - alert: quarterdeckUnknownEndpoint
        expr: quarterdeck_problem{problem="quarterdeckUnknownEndpoint"}
        for: 1m
        annotations:
          summary: "{{ or $labels.cluster $labels.instance }}: an endpoint belongs to no member"
          description: Correct the endpoints, or find out why the cluster has lost that member.

      - alert: quarterdeckDataDiffer
        expr: quarterdeck_problem{problem="quarterdeckDataDiffer"}
        annotations:
          summary: "{{ or $labels.cluster $labels.instance }}: the members' data differ"
          description: Clients get different answers from them. quarterdeck attach shows which one differs.

      - alert: quarterdeckMemberNotServing
        expr: quarterdeck_problem{problem="quarterdeckMemberNotServing"}
        for: 1m
        annotations:
          summary: "{{ or $labels.subject $labels.cluster $labels.instance }} does not serve new clients"
          description: A connection, a login, a read or a commit fails. quarterdeck attach shows which.

      - alert: quarterdeckAnswersLost
        expr: quarterdeck_problem{problem="quarterdeckAnswersLost"}
        for: 1m
        annotations:
          summary: "{{ $labels.subject }} no longer answers a question of the exporter"
          description: quarterdeck attach --alerts has the evidence.

      - alert: quarterdeckSlowCalls
        expr: |
          group without (problem, severity, subject) (
            quarterdeck_problem{problem=~"quarterdeckSlow.*|etcdHigh.*Durations|etcdMemberCommunicationSlow"}
          )
        for: 1m
        labels: { problem: quarterdeckSlowCalls, severity: warning }
        annotations:
          summary: Calls are slow
          description: quarterdeck attach shows the cause, or the candidates.

      - alert: quarterdeckSlowMember
        expr: quarterdeck_problem{problem="quarterdeckSlowMember"}
        for: 1m
        annotations:
          summary: "{{ $labels.subject }} responds slowly"
          description: quarterdeck attach --alerts has the evidence.

      - alert: quarterdeckCallsRefused
        expr: quarterdeck_problem{problem="quarterdeckCallsRefused"}
        for: 1m
        annotations:
          summary: The members refuse most calls of clients
          description: Check the clients' logins and roles, and the size and rate of their requests.

      - alert: quarterdeckOpenFilesNearLimit
        expr: quarterdeck_problem{problem="quarterdeckOpenFilesNearLimit"}
        annotations:
          summary: "{{ $labels.subject }} is near its limit of open files"
          description: Find the client that leaks connections, or raise the limit.

      - alert: quarterdeckLinkDown
        expr: quarterdeck_problem{problem="quarterdeckLinkDown"}
        for: 1m
        annotations:
          summary: "{{ $labels.subject }} have no connection"
          description: The next election may fail. quarterdeck attach --alerts has the evidence.

      - alert: quarterdeckMemberRestarts
        expr: quarterdeck_problem{problem="quarterdeckMemberRestarts"}
        annotations:
          summary: "{{ $labels.subject }} restarts again and again"
          description: Read its log to see why it ends.

      - alert: quarterdeckMembersUnseen
        expr: |
          quarterdeck_problem{problem="quarterdeckMembersUnseen"}
            or max without (member, endpoint) (quarterdeck_member_up) == 0 unless on (job, instance) quarterdeck_problem
            or max without (member, endpoint) (quarterdeck_member_up) == 1 and on (job, instance) quarterdeck_claim
              unless on (job, instance) quarterdeck_voters
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.subject $labels.cluster $labels.instance }} cannot be reached by the exporter"
          description: Whether it works is not known. quarterdeck attach --alerts has the evidence.

      - alert: quarterdeckExporterDown
        expr: |
          up{job=~".*quarterdeck.*"} == 0 or up == 0 and on (job, instance) max_over_time(quarterdeck_exporter_build_info[1d])
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The exporter at {{ $labels.instance }} does not answer
          description: Most alerts of its cluster are silent until it runs again.

  # These drop the labels of the cause, so that a new cause does not restart their time. So does quarterdeckSlowCalls.
  - name: quarterdeck-symptoms
    rules:
      - alert: quarterdeckNoAnswer
        expr: max without (member, endpoint) (quarterdeck_member_up) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No endpoint answers the exporter

      - alert: quarterdeckWritesFail
        expr: |
          group without (problem, severity, subject) (
            quarterdeck_problem{problem=~"etcdInsufficientMembers|etcdNoLeader",subject=""}
              or quarterdeck_problem{problem="quarterdeckMemberNotServing",severity="critical"}
          )
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes fail

      - alert: quarterdeckRecurringTrouble
        expr: quarterdeck_problem{problem="quarterdeckRecurringTrouble"}
        for: 1m
        annotations:
          summary: "{{ or $labels.subject $labels.cluster $labels.instance }}: trouble comes and goes"

      - alert: quarterdeckUnhealthy
        expr: |
          group without (problem, severity, subject) (
            quarterdeck_problem{problem=~"etcdNoLeader|.*(NotServing|Behind|AnswersLost|LinkDown|CallsRefused|Trouble)"}
              unless on (job, instance, problem) ALERTS{alertstate="firing"}
          ) unless on (job, instance) ALERTS{alertstate="firing",alertname="quarterdeckWritesFail"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: One problem follows another

  - name: quarterdeck-data
    rules:
      - alert: etcdAlarm
        expr: quarterdeck_alarm == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.member }} has raised the alarm {{ $labels.alarm }}"
          description: >-
            {{ if eq $labels.alarm "nospace" }}Every put is refused. Compact, defragment each member, then disarm the alarm.
            {{- else }}Its data differ from the others'. Find out which member differs, and replace it.{{ end }}

      # The quota of `quarterdeck serve` limits the bytes in use, not the size of the file.
      - alert: etcdDatabaseQuotaLowSpace
        expr: |
          quarterdeck_problem{problem="etcdDatabaseQuotaLowSpace"}
            or (etcd_mvcc_db_total_size_in_use_in_bytes{member=""} and on (job, instance) quarterdeck_build_info or etcd_mvcc_db_total_size_in_bytes{member=""})
              / etcd_server_quota_backend_bytes{member=""} > 0.8 unless on (job, instance) quarterdeck:exported_target
        labels: { severity: '{{ or $labels.severity "warning" }}' }
        annotations:
          summary: "{{ or $labels.subject $labels.instance }}: the database fills more than 80% of its quota"
          description: At 100% writes are refused. Compact and defragment, or raise --quota-backend-bytes.

      - alert: etcdExcessiveDatabaseGrowth
        expr: |
          (predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes[4h], 4 * 3600) and on (job, instance) quarterdeck_build_info
            or predict_linear(etcd_mvcc_db_total_size_in_bytes[4h], 4 * 3600)) > etcd_server_quota_backend_bytes unless on (job, instance) quarterdeck:exported_target
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.member $labels.instance }}: the database fills its quota within four hours"
          description: Find out who writes so much, and compact.

      - alert: etcdDatabaseHighFragmentationRatio
        expr: |
          etcd_mvcc_db_total_size_in_use_in_bytes / etcd_mvcc_db_total_size_in_bytes < 0.5 and etcd_mvcc_db_total_size_in_use_in_bytes > 100 * 1024 * 1024
            unless on (job, instance) quarterdeck:exported_target
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.member $labels.instance }}: more than half of the database file is free space"
          description: Defragment one member after the other.

      - alert: quarterdeckBackup
        expr: quarterdeck_problem{problem="quarterdeckBackup"}
        annotations:
          summary: "{{ or $labels.cluster $labels.instance }}: the backup is too old, fails, or cannot be restored"
          description: Look at the log of quarterdeck backup run.

      - alert: quarterdeckNeverCompacted
        expr: quarterdeck_problem{problem="quarterdeckNeverCompacted"}
        annotations:
          summary: "{{ or $labels.cluster $labels.instance }}: the history has never been compacted"
          description: The database grows until its quota is used up. Start the members with --auto-compaction-retention, such as 8h.

  - name: quarterdeck-performance
    rules:
      - alert: etcdHighFsyncDurations
        expr: |
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5 unless on (job, instance) quarterdeck:exported_target
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.member $labels.instance }}: a log write takes {{ humanizeDuration $value }} at the 99th percentile"
          description: The cause may be its disk or its processor.

      - alert: etcdHighFsyncDurations
        expr: |
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 1 unless on (job, instance) quarterdeck:exported_target
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.member $labels.instance }}: a log write takes {{ humanizeDuration $value }} at the 99th percentile"
          description: The cause may be its disk or its processor.

      - alert: etcdHighCommitDurations
        expr: |
          histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket[5m])) > 0.25 unless on (job, instance) quarterdeck:exported_target
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.member $labels.instance }}: a commit takes {{ humanizeDuration $value }} at the 99th percentile"
          description: quarterdeck attach --alerts has the evidence.

      - alert: etcdMemberCommunicationSlow
        expr: |
          max without (To) (histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m]))) > 0.15
            unless on (job, instance) quarterdeck:exported_target
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.member $labels.instance }}: a round trip to its peers takes {{ humanizeDuration $value }} at the 99th percentile"
          description: The cause may be the network between the members, or their processors.

      - alert: etcdHighNumberOfLeaderChanges
        expr: |
          max without (member, endpoint) (increase(etcd_server_leader_changes_seen_total{member!=""}[15m])) >= 4
            or max without (instance, pod) (increase(etcd_server_leader_changes_seen_total{member=""}[15m]) unless on (job, instance) quarterdeck:exported_target) >= 4
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.cluster $labels.instance $labels.job }}: {{ $value | humanize }} leader changes within 15 minutes"
          description: quarterdeck attach --alerts has the evidence.

      - alert: etcdHighNumberOfFailedProposals
        expr: rate(etcd_server_proposals_failed_total[15m]) > 5 unless on (job, instance) quarterdeck:exported_target
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.member $labels.instance }} fails {{ $value | humanize }} proposals a second"
          description: "Look for elections and for a lost quorum: both make proposals fail."

      - alert: quarterdeckMemberBehind
        expr: quarterdeck_problem{problem="quarterdeckMemberBehind"}
        for: 1m
        annotations:
          summary: "{{ $labels.subject }} is far behind the other members"
          description: quarterdeck attach --alerts has the evidence.

  - name: quarterdeck-upkeep
    rules:
      - alert: etcdCertificateExpiration
        expr: quarterdeck_problem{problem="etcdCertificateExpiration"}
        annotations:
          summary: "{{ $labels.subject }} expires soon, or has expired"
          description: Renew it, and restart the programs that use it.

      - alert: quarterdeckBadRelease
        expr: |
          quarterdeck_problem{problem="quarterdeckBadRelease"}
            or etcd_server_version{member="",server_version=~"3\\.5\\.[0-5]|3\\.4\\.2[01]"} unless on (job, instance) quarterdeck:exported_target
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.subject $labels.instance }}: this release of etcd can corrupt data"
          description: Upgrade to the newest release of the same minor version.

      - alert: quarterdeckVersionsDiffer
        expr: quarterdeck_problem{problem="quarterdeckVersionsDiffer"}
        for: 20m
        annotations:
          summary: "{{ or $labels.cluster $labels.instance }}: the members run different versions"
          description: Finish the upgrade.

      - alert: quarterdeckMemberNotStarted
        expr: quarterdeck_problem{problem="quarterdeckMemberNotStarted"}
        for: 20m
        annotations:
          summary: "{{ $labels.subject }} was added and has not started"
          description: Start it on its machine, or remove it. A voter counts for the quorum from the moment at which it is added.

      - alert: quarterdeckClocksDiffer
        expr: quarterdeck_problem{problem="quarterdeckClocksDiffer"}
        for: 1m
        annotations:
          summary: The clock of {{ $labels.subject }} differs from those of the other members
          description: Synchronise the clocks (chrony, systemd-timesyncd).
