import Base

extension ServeFlags {
    static let experimental = ServeFlagGroup(title: "Experimental in etcd", flags: [
        ServeFlag("experimental-initial-corrupt-check", to: \.checksFilesFirst, "Verify every record of the log and of the store before anything is served, as quarterdeck check does. "
            + "Running members always compare their data, even without this flag."),
        ServeFlag("experimental-corrupt-check-time", .time, "0s", also: ["corrupt-check-time"],
              "How often the members compare their states, if anything "
            + "was written. 0s is every second here: it costs next to nothing and cannot be switched off."),
        ServeFlag(
            "experimental-enable-lease-checkpoint", .truth, "true",
            "Only the first election after a renewal restarts a TTL. (etcd: false)"),
        ServeFlag("experimental-enable-lease-checkpoint-persist", .truth, "true", "The remaining TTL is always persisted. (etcd: false)"),
        ServeFlag("experimental-watch-progress-notify-interval", .time, "10m", also: ["watch-progress-notify-interval"],
                  "How often an idle watch gets the progress notification it asked for; at least 100ms. 0 for 10m."),
        ServeFlag("experimental-warning-apply-duration", to: \.slowApply, also: ["warning-apply-duration"],
                  "Log a warning when applying committed entries takes longer than this."),
        ServeFlag(
            "experimental-memory-mlock", .truth, "false", also: ["memory-mlock"],
            "Lock used pages in memory, including the store (mlockall). Needs permission: "
            + "LimitMEMLOCK=infinity, or CAP_IPC_LOCK."),
        ServeFlag("feature-gates", .list, "", "InitialCorruptCheck=true and the like (etcd 3.6): the same as the flags above."),
        .idle("experimental-compact-hash-check-enabled", .truth, "false", "the members compare a hash of everything they applied, all the time."),
        .idle("experimental-compact-hash-check-time", .time, "1m0s", also: ["compact-hash-check-time"],
              "the members compare a hash of everything they applied, all the time."),
        .idle("experimental-compaction-batch-limit", .number(Int.min...Int.max), "1000", also: ["compaction-batch-limit"],
              "compaction goes in small steps between requests."),
        .idle("experimental-compaction-sleep-interval", .time, "10ms", also: ["compaction-sleep-interval"],
              "compaction goes in small steps between requests."),
        .idle("experimental-txn-mode-write-with-shared-buffer", .truth, "true", "transactions read a snapshot in memory and have no such buffer."),
        .idle("experimental-bootstrap-defrag-threshold-megabytes", .number(0...Int.max), "0", also: ["bootstrap-defrag-threshold-megabytes"],
              "the store is defragmented while the member serves."),
        .idle("experimental-stop-grpc-service-on-defrag", .truth, "false", "defragmentation blocks neither reads nor writes."),
        .idle("experimental-downgrade-check-time", .time, "5s", also: ["downgrade-check-time"], "nothing here acts on a downgrade."),
        .idle("experimental-warning-unary-request-duration", .time, "300ms", also: ["warning-unary-request-duration"],
              "single slow requests are not logged; the console shows where the time goes."),
        .idle("experimental-wait-cluster-ready-timeout", .time, "5s", "ports are open before there is a leader, and requests wait for one."),
    ])

    /// Of etcd 2 and its leftovers in 3.5.
    static let old = ServeFlagGroup(title: "etcd 2", flags: [
        .absent(
            "enable-v2", .truth, "false", unless: ["false"],
            "the API of etcd 2 is not supported: move its clients to v3 first. In a variable or a file it is ignored"),
        .absent("experimental-enable-v2v3", .text, "", "the API of etcd 2 is not supported, nor served from v3's keys: move its clients to v3 first"),
        .idle("v2-deprecation", .choices(["not-yet", "write-only", "write-only-skip-check", "write-only-drop-data", "gone"]), "not-yet",
              "there is no store of etcd 2."),
        .absent("proxy", .choice(["off", "readonly", "on"]), "off", unless: ["off"], "the proxy of etcd 2 is not supported: put a TCP proxy, or etcd grpc-proxy, before the cluster"),
        .idle("proxy-failure-wait", .number(0...Int.max), "5000", "there is no proxy."),
        .idle("proxy-refresh-interval", .number(0...Int.max), "30000", "there is no proxy."),
        .idle("proxy-dial-timeout", .number(0...Int.max), "1000", "there is no proxy."),
        .idle("proxy-write-timeout", .number(0...Int.max), "5000", "there is no proxy."),
        .idle("proxy-read-timeout", .number(0...Int.max), "0", "there is no proxy."),
    ])

    /// Left of releases before 3.4.
    static let ignored = ServeFlagGroup(title: "Ignored", flags: [
        "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer", "max-retry-attempts",
        "peer-heartbeat-interval",
        "peer-election-timeout", "retry-interval", "snapshot", "v", "vv", "test.coverprofile", "test.outputdir",
    ].map { .ignored($0) })

    static let unsafe = ServeFlagGroup(title: "Unsafe", flags: [
        ServeFlag("force-new-cluster", to: \.forcesNewCluster, "Start a one-member cluster from this member's data; all other members are removed."),
        ServeFlag(
            "unsafe-no-fsync", .truth, "false",
            "Disable fsync. A power failure can then lose acknowledged writes, votes or the whole member; a crash of "
            + "the process alone does not. For tests."),
    ])

    static let own = ServeFlagGroup(title: "Elsewhere", flags: [
        ServeFlag(
            "config-file", .text, "",
            "Read all settings from this file (YAML or JSON, etcd's keys); flags and variables are then ignored."),
        ServeFlag("supervised", .number(1...Int(Int32.max)), "", isHidden: true, "Obey the console with this process number: orders come on standard input, and its end is ours."),
    ])
}
