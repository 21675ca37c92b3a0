extension ServeFlags {
    package static let passwordVariables: [String] = ["ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"]

    /// The variables that the scripts of Bitnami's image read. etcd's own images have only etcd's variables.
    static let images = ServeFlagGroup(
        title: "Variables of Bitnami's image",
        flags: ([
            ServeFlag.absent("ETCD_ROOT_PASSWORD", .text, "", "a member does not turn on the login itself. " + login)
                .guarding,
            ServeFlag.absent(
                "ALLOW_NONE_AUTHENTICATION", .text, "", unless: ["yes", "true", "1"],
                "a member serves without a login until one is turned on. " + login
            ).guarding,
            .absent(
                "ETCD_CONF_FILE", .text, "", "it belongs to Bitnami's scripts: name the file in ETCD_CONFIG_FILE"),
        ]
            + ["ETCD_START_FROM_SNAPSHOT", "ETCD_DISASTER_RECOVERY"].map {
                ServeFlag.absent(
                    $0, .text, "", unless: ["no", "false", "0"],
                    "a member does not restore itself: run etcdutl snapshot restore before its start, and unset this")
            }
            + [
                "ETCD_SNAPSHOTS_DIR", "ETCD_SNAPSHOT_HISTORY_LIMIT", "ETCD_INIT_SNAPSHOTS_DIR",
                "ETCD_INIT_SNAPSHOT_FILENAME", "ETCD_CLUSTER_DOMAIN", "ETCD_ON_K8S", "ETCD_PREUPGRADE_START_DELAY",
                "ETCD_EXTRA_AUTH_FLAGS", "ETCD_DISABLE_STORE_MEMBER_ID", "ETCD_DISABLE_PRESTOP",
            ].map { ServeFlag.idle($0, .text, "", "it belongs to Bitnami's scripts.") }).map { $0.only(.variable) })

    private static let login =
        "Unset this variable, then run etcdctl user add root and etcdctl auth enable before you publish the port. "
        + "For tests, quarterdeck playground takes root's password from ETCD_ROOT_PASSWORD"

    /// Whether a refused row may stand for a guard: one of Go's own fields, or a variable that Bitnami's scripts would
    /// read from a file.
    package static func mayHideGuard(_ flag: ServeFlag) -> Bool {
        if case .anything = flag.form { return true }
        guard flag.name.hasSuffix("_FILE"), let plain = byVariable[String(flag.name.dropLast("_FILE".count))]
        else { return false }
        return plain.isGuard || plain.name.hasSuffix("client-urls")
    }

    /// The row of a variable, also of two forms that Bitnami's scripts derive from other names.
    package static func row(ofVariable name: String) -> ServeFlag? {
        if let flag = byVariable[name] { return flag }
        let reason: String
        if name.hasSuffix("_FILE"), let plain = byVariable[String(name.dropLast("_FILE".count))] {
            reason = "variables are not read from files: set \(name.dropLast("_FILE".count))"
            guard plain.source == .anywhere else {
                guard case .absent(_, let because) = plain.standing else { return nil }
                return ServeFlag.absent(name, .text, "", because).only(.variable)
            }
        } else if name.hasPrefix("ETCD_CFG_"), !name.hasPrefix("ETCD_CFG_PORT"), !name.hasPrefix("ETCD_CFG_SERVICE_") {
            // Kubernetes sets the two exceptions for a service called etcd-cfg.
            reason = "it belongs to Bitnami's scripts: use etcd's variable (serve --help), or ETCD_CONFIG_FILE"
        } else {
            return nil
        }
        return ServeFlag.absent(name, .text, "", reason).only(.variable)
    }
}
