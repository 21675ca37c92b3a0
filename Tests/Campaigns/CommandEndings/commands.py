"""The commands that talk to a cluster."""

from dataclasses import dataclass

# Each lab has this key, and each trial has a saved cluster with this name.
KEY = "/endings/key"
CLUSTER = "lab"


@dataclass(frozen=True)
class Command:
    name: str
    # {connection} stands for --endpoints and the TLS flags, {first} for those of one endpoint, {logs} for a log.
    line: str
    # A pattern that the output has after status 0. None: the command runs until it gets a signal.
    result: str | None = None
    # Further statuses that a healthy cluster may get. On a busy machine, it is rightly "warning" or "unknown".
    verdicts: tuple[int, ...] = ()

    @property
    def ends(self) -> bool:
        return self.result is not None


# A healthy cluster has no alerts and no alarms, so the status is the whole result.
SILENT = ""
WARNING_OR_UNKNOWN = (1, 3)

HEALTH_CHECKS = [
    Command("attach --alerts", "attach --alerts {connection}", SILENT, WARNING_OR_UNKNOWN),
    Command("clusters --alerts", "clusters --alerts", CLUSTER, WARNING_OR_UNKNOWN),
    Command("exporter --once", "exporter --once {connection}", "# TYPE"),
]
ONE_TIME = [
    Command("attach --alerts --json", "attach --alerts --for 3s --json {connection}", '"status"', WARNING_OR_UNKNOWN),
    Command("clients", "clients {connection}", r"\w"),
    Command("dump", "dump {connection}", KEY),
    Command("load", "load keys.json --format map --yes {connection}", r"\w"),
    Command("copy", f"copy {CLUSTER} {CLUSTER} /endings/ --map /endings/=/copied/ --yes", r"\w"),
    Command("snapshot save", "snapshot save saved.db {first}", "saved.db"),
    Command("backup now", "backup now --to backups {connection}", r"\w"),
    Command("report --logs", "report --logs {logs}", r"\w"),
    Command("ctl get", f"ctl get {KEY} {{connection}}", KEY),
    Command("ctl put", "ctl put /written value {connection}", "OK"),
    Command("ctl lease grant", "ctl lease grant 60 {connection}", "granted"),
    Command("ctl member list", "ctl member list {connection}", "started"),
    Command("ctl alarm list", "ctl alarm list {connection}", SILENT),
    Command("ctl endpoint health", "ctl endpoint health --cluster {connection}", "is healthy"),
    Command("ctl endpoint status", "ctl endpoint status {connection}", "true|false"),
    Command("ctl endpoint hashkv", "ctl endpoint hashkv {connection}", r"\d"),
    Command("ctl defrag", "ctl defrag {connection}", "Finished"),
]
LONG_RUNNING = [
    Command("attach --plain", "attach --plain {connection}"),
    Command("exporter", "exporter --listen 127.0.0.1:0 {connection}"),
    Command("record", "record --to recording {connection}"),
    Command("backup run", "backup run --to backups {connection}"),
    Command("ctl watch", f"ctl watch {KEY} {{connection}}"),
    Command("ctl lock", "ctl lock /lock {connection}"),
    Command("ctl elect", "ctl elect /election candidate {connection}"),
]
ALL = HEALTH_CHECKS + ONE_TIME + LONG_RUNNING
