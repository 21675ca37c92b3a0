# promtool test rules Tests/Fixtures/Prometheus/rules-test.yaml
rule_files: [../../../packaging/prometheus/rules.yaml]
evaluation_interval: 1m

tests:
  # An exporter alone: its list of problems decides, and one incident is one alert.
  - name: a member of three is down
    interval: 1m
    input_series:
      - { series: 'up{job="quarterdeck",instance="x:9379",cluster="main"}', values: 1x60 }
      - { series: 'quarterdeck_exporter_build_info{job="quarterdeck",instance="x:9379",cluster="main",version="1"}', values: 1x60 }
      - { series: 'quarterdeck_voters{job="quarterdeck",instance="x:9379",cluster="main"}', values: 3x60 }
      - { series: 'quarterdeck_voters_needed{job="quarterdeck",instance="x:9379",cluster="main"}', values: 2x60 }
      - { series: 'quarterdeck_voters_working{job="quarterdeck",instance="x:9379",cluster="main"}', values: 3x10 2x50 }
      - { series: 'quarterdeck_member_up{job="quarterdeck",instance="x:9379",cluster="main",member="n1"}', values: 1x60 }
      - { series: 'quarterdeck_member_up{job="quarterdeck",instance="x:9379",cluster="main",member="n3"}', values: 1x10 0x50 }
      - series: 'quarterdeck_problem{job="quarterdeck",instance="x:9379",cluster="main",problem="etcdMembersDown",severity="warning",subject="n3"}'
        values: _x10 1x50
    alert_rule_test:
      - { alertname: etcdMembersDown, eval_time: 25m, exp_alerts: [] }
      - alertname: etcdMembersDown
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: quarterdeck, instance: "x:9379", cluster: main, problem: etcdMembersDown, severity: warning, subject: n3 }
            exp_annotations:
              summary: n3 is down or hangs
              description: 2 voting members work, 2 are needed. quarterdeck attach --alerts has the evidence.
      - { alertname: quarterdeckNoSpareMember, eval_time: 55m, exp_alerts: [] }
      - { alertname: quarterdeckMembersUnseen, eval_time: 55m, exp_alerts: [] }
      - { alertname: quarterdeckExporterDown, eval_time: 55m, exp_alerts: [] }
      - { alertname: etcdInsufficientMembers, eval_time: 55m, exp_alerts: [] }

  - name: two members of five are down
    interval: 1m
    input_series:
      - { series: 'quarterdeck_voters{job="quarterdeck",instance="x:9379"}', values: 5x10 }
      - { series: 'quarterdeck_voters_needed{job="quarterdeck",instance="x:9379"}', values: 3x10 }
      - { series: 'quarterdeck_voters_working{job="quarterdeck",instance="x:9379"}', values: 3x10 }
      - { series: 'quarterdeck_problem{job="quarterdeck",instance="x:9379",problem="etcdMembersDown",severity="warning",subject="n4"}', values: 1x10 }
      - { series: 'quarterdeck_problem{job="quarterdeck",instance="x:9379",problem="etcdMembersDown",severity="warning",subject="n5"}', values: 1x10 }
    alert_rule_test:
      - alertname: quarterdeckNoSpareMember
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: quarterdeck, instance: "x:9379", severity: critical }
            exp_annotations:
              summary: "x:9379: one more failure stops all writes"
              description: Just enough voting members work together. Start the missing ones, or remove those that never will.

  # A voter that was added to three and has not started: nothing is down, and yet none may fail.
  - name: a fourth voter that does not run
    interval: 1m
    input_series:
      - { series: 'quarterdeck_voters{job="quarterdeck",instance="x:9379"}', values: 4x10 }
      - { series: 'quarterdeck_voters_needed{job="quarterdeck",instance="x:9379"}', values: 3x10 }
      - { series: 'quarterdeck_voters_working{job="quarterdeck",instance="x:9379"}', values: 3x10 }
      - { series: 'quarterdeck_problem{job="quarterdeck",instance="x:9379",problem="quarterdeckMemberNotStarted",severity="warning",subject="n4"}', values: 1x10 }
    alert_rule_test:
      - alertname: quarterdeckNoSpareMember
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: quarterdeck, instance: "x:9379", severity: critical }
            exp_annotations:
              summary: "x:9379: one more failure stops all writes"
              description: Just enough voting members work together. Start the missing ones, or remove those that never will.

  - name: an exporter that reaches no member
    interval: 1m
    input_series:
      - { series: 'quarterdeck_member_up{job="quarterdeck",instance="x:9379",member="a:2379",endpoint="a:2379"}', values: 0x30 }
      - { series: 'quarterdeck_member_up{job="quarterdeck",instance="x:9379",member="b:2379",endpoint="b:2379"}', values: 0x30 }
    alert_rule_test:
      - alertname: quarterdeckNoAnswer
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: quarterdeck, instance: "x:9379", severity: critical }
            exp_annotations: { summary: No endpoint answers the exporter }
      - alertname: quarterdeckMembersUnseen
        eval_time: 25m
        exp_alerts:
          - exp_labels: { job: quarterdeck, instance: "x:9379", severity: warning }
            exp_annotations:
              summary: "x:9379 cannot be reached by the exporter"
              description: Whether it works is not known. quarterdeck attach --alerts has the evidence.

  - name: causes that change each minute
    interval: 1m
    input_series:
      - series: 'quarterdeck_problem{job="q",instance="a",problem="etcdHighFsyncDurations"}'
        values: 1 stale 1 stale
      - series: 'quarterdeck_problem{job="q",instance="a",problem="quarterdeckSlowMember"}'
        values: _ 1 stale 1
      - series: 'quarterdeck_problem{job="q",instance="b",problem="etcdNoLeader"}'
        values: 1 stale 1 stale
      - series: 'quarterdeck_problem{job="q",instance="b",problem="etcdInsufficientMembers"}'
        values: _ 1 stale 1
      - series: 'quarterdeck_problem{job="q",instance="c",problem="quarterdeckLinkDown"}'
        values: 1 stale 1 stale
      - series: 'quarterdeck_problem{job="q",instance="c",problem="quarterdeckMemberBehind"}'
        values: _ 1 stale 1
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="quarterdeckSlowCalls",instance="a"}', value: 1 }
          - { labels: '{alertname="quarterdeckWritesFail",instance="b"}', value: 1 }
          - { labels: '{alertname="quarterdeckUnhealthy",instance="c"}', value: 1 }

  # Prometheus reads the members, and there is no exporter.
  - name: the members' own metrics
    interval: 1m
    input_series:
      - { series: 'up{job="etcd",instance="a:2379"}', values: 1x60 }
      - { series: 'up{job="etcd",instance="b:2379"}', values: 1x10 0x50 }
      - { series: 'up{job="etcd",instance="c:2379"}', values: 1x40 0x20 }
      - { series: 'up{job="other",instance="d:80"}', values: 0x60 }
      - { series: 'etcd_server_has_leader{job="etcd",instance="a:2379"}', values: 1x40 0x20 }
      - { series: 'etcd_server_has_leader{job="etcd",instance="b:2379"}', values: 1x10 _x50 }
      - { series: 'etcd_server_id{job="etcd",instance="a:2379",server_id="a1"}', values: 1x60 }
      - { series: 'etcd_server_version{job="etcd",instance="a:2379",server_version="3.5.1"}', values: 1x60 }
      - { series: 'etcd_server_version{job="etcd",instance="b:2379",server_version="3.5.16"}', values: 1x10 _x50 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd",instance="a:2379"}', values: 900x60 }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd",instance="a:2379"}', values: 1000x60 }
    alert_rule_test:
      - alertname: etcdMembersDown
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: etcd, instance: "b:2379", severity: warning }
            exp_annotations: { summary: "b:2379 is down or hangs", description: "quarterdeck attach --alerts has the evidence." }
      - { alertname: etcdInsufficientMembers, eval_time: 35m, exp_alerts: [] }
      - { alertname: quarterdeckNoSpareMember, eval_time: 35m, exp_alerts: [] }
      - alertname: etcdInsufficientMembers
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: etcd, severity: critical }
            exp_annotations:
              summary: "etcd: no quorum"
              description: Too few voting members work together. Writes wait. quarterdeck attach --alerts has the evidence.
      - alertname: etcdNoLeader
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: etcd, instance: "a:2379", severity: critical }
            exp_annotations:
              summary: a:2379 has no leader
              description: Writes and linearizable reads wait. quarterdeck attach --alerts has the evidence.
      - alertname: quarterdeckBadRelease
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: etcd, instance: "a:2379", server_version: 3.5.1, severity: warning }
            exp_annotations:
              summary: "a:2379: this release of etcd can corrupt data"
              description: Upgrade to the newest release of the same minor version.
      - alertname: etcdDatabaseQuotaLowSpace
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: etcd, instance: "a:2379", severity: warning }
            exp_annotations:
              summary: "a:2379: the database fills more than 80% of its quota"
              description: At 100% writes are refused. Compact and defragment, or raise --quota-backend-bytes.

  # Both, and even in one job: the exporter does not count as a member, and each alert comes once.
  - name: an exporter beside the members' own metrics
    interval: 1m
    input_series:
      - { series: 'up{job="etcd",instance="a:2379"}', values: 1x60 }
      - { series: 'up{job="etcd",instance="b:2379"}', values: 1x10 0x50 }
      - { series: 'up{job="etcd",instance="x:9379"}', values: 1x40 0x20 }
      - { series: 'quarterdeck_exporter_build_info{job="etcd",instance="x:9379",version="1"}', values: 1x40 _x20 }
      - { series: 'etcd_server_id{job="etcd",instance="a:2379",server_id="a1"}', values: 1x60 }
      - { series: 'etcd_server_id{job="etcd",instance="b:2379",server_id="b1"}', values: 1x10 _x50 }
      - { series: 'etcd_server_id{job="etcd",instance="x:9379",member="n1",server_id="a1"}', values: 1x40 _x20 }
      - { series: 'etcd_server_id{job="etcd",instance="x:9379",member="n2",server_id="b1"}', values: 1x10 _x50 }
      - { series: 'etcd_server_has_leader{job="etcd",instance="a:2379"}', values: 1x60 }
      - { series: 'etcd_server_has_leader{job="etcd",instance="x:9379",member="n1"}', values: 1x40 _x20 }
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd",instance="a:2379"}', values: 1+1x60 }
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd",instance="x:9379",member="n1"}', values: 1+1x40 _x20 }
      - { series: 'quarterdeck_problem{job="etcd",instance="x:9379",problem="etcdMembersDown",severity="warning",subject="n2"}', values: _x10 1x30 _x20 }
    promql_expr_test:
      - { expr: 'quarterdeck:member_target_up', eval_time: 5m, exp_samples: [] }
      # The exporter ends: the members' own metrics count again.
      - expr: 'quarterdeck:member_target_up'
        eval_time: 55m
        exp_samples:
          - { labels: 'quarterdeck:member_target_up{job="etcd",instance="a:2379"}', value: 1 }
          - { labels: 'quarterdeck:member_target_up{job="etcd",instance="b:2379"}', value: 0 }
    alert_rule_test:
      - alertname: etcdMembersDown
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: etcd, instance: "x:9379", problem: etcdMembersDown, severity: warning, subject: n2 }
            exp_annotations: { summary: n2 is down or hangs, description: "quarterdeck attach --alerts has the evidence." }
      - alertname: etcdHighNumberOfLeaderChanges
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: etcd, instance: "x:9379", severity: warning }
            exp_annotations:
              summary: "x:9379: 15 leader changes within 15 minutes"
              description: quarterdeck attach --alerts has the evidence.
      - alertname: quarterdeckExporterDown
        eval_time: 55m
        exp_alerts:
          - exp_labels: { job: etcd, instance: "x:9379", severity: warning }
            exp_annotations:
              summary: The exporter at x:9379 does not answer
              description: Most alerts of its cluster are silent until it runs again.
      - { alertname: etcdInsufficientMembers, eval_time: 35m, exp_alerts: [] }

  - name: slow disks, alarms and upkeep
    interval: 1m
    input_series:
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="q",instance="x:9379",member="n1",le="0.512"}', values: 0x30 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="q",instance="x:9379",member="n1",le="1.024"}', values: 0+60x30 }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="q",instance="x:9379",member="n1",le="+Inf"}', values: 0+60x30 }
      - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{job="q",instance="x:9379",member="n1",le="0.256"}', values: 0x30 }
      - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{job="q",instance="x:9379",member="n1",le="0.512"}', values: 0+60x30 }
      - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{job="q",instance="x:9379",member="n1",le="+Inf"}', values: 0+60x30 }
      - { series: 'quarterdeck_alarm{job="q",instance="x:9379",member="n1",alarm="nospace"}', values: 1x30 }
      - { series: 'quarterdeck_alarm{job="q",instance="x:9379",member="n1",alarm="corrupt"}', values: 0x30 }
      - series: 'quarterdeck_problem{job="q",instance="x:9379",problem="etcdCertificateExpiration",severity="critical",subject="n1''s certificate"}'
        values: 1x30
      - { series: 'quarterdeck_problem{job="q",instance="x:9379",problem="quarterdeckBackup",severity="warning"}', values: 1x30 }
    alert_rule_test:
      - alertname: etcdHighFsyncDurations
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: q, instance: "x:9379", member: n1, severity: warning }
            exp_annotations: &slow { summary: "n1: a log write takes 1.019s at the 99th percentile", description: The cause may be its disk or its processor. }
          - { exp_labels: { job: q, instance: "x:9379", member: n1, severity: critical }, exp_annotations: *slow }
      - alertname: etcdHighCommitDurations
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: q, instance: "x:9379", member: n1, severity: warning }
            exp_annotations: { summary: "n1: a commit takes 509.4ms at the 99th percentile", description: "quarterdeck attach --alerts has the evidence." }
      - alertname: etcdAlarm
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: q, instance: "x:9379", member: n1, alarm: nospace, severity: critical }
            exp_annotations:
              summary: n1 has raised the alarm nospace
              description: Every put is refused. Compact, defragment each member, then disarm the alarm.
      - alertname: etcdCertificateExpiration
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: q, instance: "x:9379", problem: etcdCertificateExpiration, severity: critical, subject: "n1's certificate" }
            exp_annotations: { summary: "n1's certificate expires soon, or has expired", description: "Renew it, and restart the programs that use it." }
      - alertname: quarterdeckBackup
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: q, instance: "x:9379", problem: quarterdeckBackup, severity: warning }
            exp_annotations:
              summary: "x:9379: the backup is too old, fails, or cannot be restored"
              description: Look at the log of quarterdeck backup run.

  # The same figures: etcd is full, and Quarterdeck's engine has room.
  - name: a large file after a compaction
    interval: 1m
    input_series:
      - { series: 'quarterdeck_build_info{job="etcd",instance="own:2379",version="1"}', values: 1x30 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd",instance="own:2379"}', values: 2100000000x30 }
      - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd",instance="own:2379"}', values: 200000000x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd",instance="own:2379"}', values: 2000000000x30 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd",instance="a:2379"}', values: 2100000000x30 }
      - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd",instance="a:2379"}', values: 200000000x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd",instance="a:2379"}', values: 2000000000x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname=~"etcd.*Database.*",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{instance="a:2379"}', value: 3 }, { labels: '{instance="own:2379"}', value: 1 }]
