"""One chain. Each link moves the data of the current cluster into a new one."""

import json
import re
from dataclasses import dataclass, field
from functools import partial
from random import Random

from DamagedMembers.engines import Engine, Engines
from DamagedMembers.server import wait_for

from . import writes
from .cluster import ROOT_LOGIN, Cluster, Contents
from .shell import COMMAND_SECONDS, Shell, printed

DUMPS = {"json": ".jsonl", "yaml": ".yaml", "files": "/", "etcdctl": ".sh"}

STANDARD_BUMP = 1_000_000_000


def release(etcd: Engine) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", etcd.name)[:3]))


def can_bump(engine: Engine) -> bool:
    return not engine.is_etcd or release(engine) >= (3, 5, 10)


@dataclass
class Result:
    seed: int
    steps: list[str] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)


class Chain:
    cluster: Cluster
    # The contents and the alarm of the cluster that the current link began with.
    before: Contents
    alarm: str

    def __init__(self, shell: Shell, engines: Engines, result: Result) -> None:
        self.shell = shell
        self.engines = engines
        self.result = result
        self.random = Random(result.seed)

    def run(self) -> None:
        self.cluster = self.start_empty()
        writes.populate(self.cluster, self.random)
        first = self.cluster.read().fields("value")
        for _ in range(self.random.randint(3, 5)):
            if not self.cluster.has_login and self.random.randrange(4) == 0:
                self.step("users")
                writes.add_users(self.cluster)
            writes.churn(self.cluster, self.random)
            links = [self.rescue, self.snapshot, self.full_backup, self.running_backup, self.dump, self.copy]
            self.random.choices(links, [6, 3, 2, 3, 3, 1])[0]()
            self.back_up()
        self.shell.run("quarterdeck backup verify --all --from backups")
        last = self.cluster.read().fields("value")
        self.expect_equal("the first cluster's keys", first, {key: last.get(key) for key in first})

    def step(self, *choices: str) -> str:
        self.result.steps.append(self.random.choice(choices))
        return self.result.steps[-1]

    def expect(self, condition: object, fault: str) -> None:
        if not condition:
            self.result.faults.append(fault)
            self.shell.transcript.append(f"# FAULT: {fault}")

    def expect_equal(self, name: str, expected: object, found: object) -> None:
        self.expect(found == expected, f"{name}: expected {str(expected)[:200]}, found {str(found)[:200]}")

    def end_writes(self, *alarms: str) -> None:
        self.before = self.cluster.read()
        self.alarm = self.step(*alarms) if alarms and self.random.randrange(3) == 0 else ""
        if self.alarm:
            writes.raise_alarm(self.cluster, self.alarm)

    # New clusters

    def choose_engine(self, writer: Engine | None = None) -> Engine:
        """etcd does not take the snapshot of a later release."""
        oldest = release(writer) if writer else ()
        etcds = [etcd for etcd in self.engines.etcds if release(etcd) >= oldest]
        return self.use(self.engines.node if self.random.randrange(3) == 0 else self.random.choice(etcds))

    def use(self, engine: Engine) -> Engine:
        self.step(engine.name)
        self.shell.etcd = engine if engine.is_etcd else self.random.choice(self.engines.etcds)
        return engine

    def serve(self, engine: Engine, directory: str, has_login: bool) -> Cluster:
        program = "etcd" if engine.is_etcd else "quarterdeck serve"
        return Cluster(self.shell, engine, directory, has_login).serve(f"{program} --data-dir {directory}")

    def start_empty(self) -> Cluster:
        return self.serve(self.choose_engine(), self.shell.new_name("data"), False)

    def play(self, engine: Engine, source: str, has_login: bool = False) -> Cluster:
        self.step("--from")
        kind = "etcd" if engine.is_etcd else self.random.choice(["embedded", "process"])
        directory = self.shell.new_name("playground")
        cluster = Cluster(self.shell, engine, directory, has_login, members=self.random.choice([1, 1, 3]))
        return cluster.play(f"--engine {kind} --from {source}")

    # Links that move the whole database

    def rescue(self) -> None:
        old = self.cluster
        self.end_writes("NOSPACE", "CORRUPT")
        self.step("rescue")
        old.stop()
        if not old.engine.is_etcd:
            self.shell.run(f"quarterdeck check {old.directory}")
        file = self.shell.new_name("rescued", ".db")
        text = self.shell.run(f"quarterdeck snapshot rescue {old.directory} {file}", statuses=(0, 1))
        # One member of several may not have recorded that its last entries are committed.
        is_open = old.members > 1 and "not known to be committed" in text
        self.expect("is complete" in text or is_open, f"a sound member is called partial: {text[:400]}")
        # The advice names the oldest release that can follow it.
        able = [engine for engine in (old.engine, *self.engines.etcds) if can_bump(engine)]
        if not able or self.random.randrange(4) == 0:
            self.restore(file, self.engines.node)
            return
        self.step("advice")
        engine = self.use(able[0])
        restore = re.findall(r"^  ((?:etcdutl|quarterdeck) .*)", text, re.M)[0]
        usual_flags = re.findall(r"(--data-dir .*?)(?: --bump-revision|$)", restore)[0]
        serve = f"{'etcd' if engine.is_etcd else 'quarterdeck serve'} {usual_flags}"
        self.shell.run(restore)
        directory = re.findall(r"--data-dir (\S+)", serve)[0]
        self.adopt_restored(Cluster(self.shell, engine, directory, old.has_login).serve(serve), text, STANDARD_BUMP)

    def snapshot(self) -> None:
        self.end_writes("NOSPACE", "CORRUPT")
        file = self.shell.new_name("saved", ".db")
        save = self.step("quarterdeck snapshot save", "quarterdeck ctl snapshot save", "etcdctl snapshot save")
        self.cluster.run(f"{save} {file}")
        self.restore(file, self.cluster.engine)

    def back_up(self) -> str:
        """All clusters of a chain share one target, as they do under one cron job. Returns the timeline."""
        text = self.cluster.run("quarterdeck backup now --to backups", statuses=(0, 1))
        self.expect("), proven" in text, f"a backup of {self.cluster.engine.name} is not proven: {text}")
        return "".join(re.findall(r"(\S+)-full-", text)[:1])

    def full_backup(self) -> None:
        self.end_writes("NOSPACE")
        self.step("backup now")
        self.restore_backup(self.back_up())

    def running_backup(self) -> None:
        self.step("backup run")
        timeline = self.back_up()
        line = "quarterdeck backup run --to backups --delta-every 1s"
        process, output = self.shell.start(line, self.cluster.variables)
        wait_for(partial(printed, output), "the backup to start")
        writes.churn(self.cluster, self.random, compacts=False)
        self.end_writes()
        last = re.compile(rf"{timeline}-(full-0*{self.before.revision}-.*json|delta-\d+-0*{self.before.revision}-.*gz)")
        try:
            target = self.shell.folder / "backups"
            wait_for(lambda: any(last.fullmatch(file.name) for file in target.iterdir()), "the last revision's backup")
        finally:
            process.terminate()
            process.wait(COMMAND_SECONDS)
            self.shell.transcript += printed(output).splitlines()
        self.expect(not re.search("FAILED|error:|warning:", printed(output)), f"backup run: {printed(output)}")
        self.restore_backup(timeline, has_deltas=True)

    def restore_backup(self, timeline: str, has_deltas: bool = False) -> None:
        line = f"quarterdeck backup restore --from backups --timeline {timeline}"
        name = self.shell.new_name("backup")
        if self.step("backup restore --output", "backup restore --data-dir").endswith("--output"):
            self.shell.run(f"{line} --output {name}")
            self.restore(name, self.cluster.engine, has_deltas)
        else:
            text = self.shell.run(f"{line} --data-dir {name}")
            new = self.serve(self.use(self.engines.node), name, self.cluster.has_login)
            # It also gets above the other timelines of the target.
            raised = int(re.findall(r"continues at revision (\d+)", text)[0])
            self.adopt_restored(new, text, max(STANDARD_BUMP, raised - self.before.revision), has_deltas)

    def restore(self, file: str, writer: Engine, has_deltas: bool = False) -> None:
        status = json.loads(self.shell.run(f"quarterdeck snapshot status {file} -w json"))
        # Earlier versions of the program do not have this field.
        if "liveKeys" in status:
            self.expect_equal("the keys of snapshot status", len(self.before.keys), status["liveKeys"])
        engine = self.choose_engine(writer)
        if self.random.randrange(4) == 0:
            new = self.play(engine, file, self.cluster.has_login)
            self.adopt_restored(new, new.greeting, 0, has_deltas)
            return
        bump = self.random.choice([0, 0, 1000, STANDARD_BUMP]) if can_bump(engine) else 0
        self.step("restore with a bump" if bump else "restore")
        tool = "etcdutl" if engine.is_etcd else self.random.choice(["quarterdeck", "quarterdeck utl"])
        directory = self.shell.new_name("data")
        flags = f"--bump-revision {bump} --mark-compacted" if bump else ""
        if tool == "quarterdeck":
            flags = "" if bump == STANDARD_BUMP else flags or "--bump-revision 0"
        text = self.shell.run(f"{tool} snapshot restore {file} --data-dir {directory} {flags}")
        new = self.serve(engine, directory, self.cluster.has_login)
        self.adopt_restored(new, None if engine.is_etcd else text, bump, has_deltas)

    def adopt_restored(self, new: Cluster, advice: str | None, bump: int, has_deltas: bool = False) -> None:
        """`advice` is None after etcd's own restore."""
        self.replace_cluster(new)
        for line in re.findall(r"(?:^  |`)((?:\w+=\w+ )?etcdctl (?:alarm|defrag)[^#`\n]*)", advice or "", re.M):
            self.expect(self.alarm, "the advice names an alarm that is not active")
            new.run(line)
        if self.alarm and new.run("etcdctl alarm list").strip():
            self.expect(advice is None, f"the cluster refuses writes after the printed advice: {self.alarm}")
            new.run("etcdctl alarm disarm")
        before, after = self.before, new.read()
        self.expect_equal("keys", before.keys, after.keys)
        self.expect_equal("users", before.access, after.access)
        if has_deltas:
            # Deltas have only the leases of keys.
            used = {f"{fields['lease']:016x}" for fields in before.keys.values() if "lease" in fields}
            self.expect_equal("leases", used, used.intersection(after.leases))
        else:
            self.expect_equal("leases", before.leases, after.leases)
        rise = after.revision - before.revision
        # A bump counts from the last record, and etcd before 3.5.16 compacts the last deletions away.
        self.expect(0.9 * bump <= rise <= bump, f"the revision is wrong: it rose by {rise}, not {bump}")

    def replace_cluster(self, new: Cluster) -> None:
        self.cluster.stop()
        self.cluster = new

    # Links that move keys

    def dump(self) -> None:
        self.end_writes("NOSPACE")
        form = self.step(*(f"dump {name}" for name in DUMPS)).split()[1]
        file = self.shell.new_name("dump", DUMPS[form])
        self.cluster.run(f"quarterdeck dump -o {file}")
        flags = self.random.choice(["", "--no-leases"]) if form != "etcdctl" else ""
        if form != "etcdctl" and self.random.randrange(3) == 0:
            new = self.play(self.choose_engine(), f"{file} {flags}")
        else:
            new = self.start_empty()
            new.run(f"sh -e {file}" if form == "etcdctl" else f"quarterdeck {self.step('load')} {file} --yes {flags}")
        # A shell dump grants leases with new IDs.
        self.adopt_loaded(new, "--no-leases" if form == "etcdctl" else flags)

    def copy(self) -> None:
        self.end_writes("NOSPACE")
        flags = self.random.choice(["", "--no-leases"])
        flags += f" --from-user {ROOT_LOGIN}" if self.cluster.has_login else ""
        # `copy` cannot distinguish two new clusters with the same flags.
        if self.random.randrange(2) or self.before.revision == 1:
            new = self.play(self.choose_engine(), f"{self.cluster.endpoint} {flags}")
        else:
            self.step("copy")
            new = self.start_empty()
            self.shell.run(f"quarterdeck copy {self.cluster.endpoint} {new.endpoint} --yes {flags}")
        self.adopt_loaded(new, flags)

    def adopt_loaded(self, new: Cluster, flags: str) -> None:
        self.replace_cluster(new)
        names = ["value"] if "--no-leases" in flags else ["value", "lease"]
        self.expect_equal("keys", self.before.fields(*names), new.read().fields(*names))
