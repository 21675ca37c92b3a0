"""Runs the commands that the outlets advise. It runs after the judge, and only against the case's own members."""

import shlex
import subprocess
import time
from dataclasses import replace

from harness.programs import find_beside
from harness.waiting import concurrently, eventually

from . import answers, certificates, network, words
from .answers import Answer
from .client import PASSWORD
from .cluster import Cluster
from .member import Member
from .outlets import LIMIT_SECONDS, login_flags
from .programs import Programs
from .sandbox import HOME, LOGS
from .statements import false_statements
from .truth import Truth

WRITE_SECONDS = 30
QUOTED_CHARACTERS = 300
# `snapshot rescue` has written a file that is complete, or partial.
RESCUED_STATUSES = (0, 1)


class Remedies:
    def __init__(self, cluster: Cluster, programs: Programs, truth: Truth) -> None:
        self.cluster = cluster
        self.programs = programs
        self.truth = truth
        self.followed: list[str] = []
        self.failures: list[str] = []
        # True if a remedy has changed the cluster.
        self.has_changed = False

    def follow(self, replies: list[Answer]) -> None:
        """The commands that only read come first, and those that stop a member come last."""
        # A screen may shorten a command, so these come only from JSON.
        looks = {look for reply in replies for remedy in reply.remedies for look in words.further_looks(remedy)}
        if self.cluster.case.node_layout != "none":
            concurrently(self.look, sorted(looks))
        texts = [text for reply in replies for text in (reply.sentence, *reply.pages)]
        changes = {change for text in texts for change in words.member_changes(text)}
        # A removal would make the ID of an update unknown.
        for change in sorted(changes, reverse=True):
            self.change_members(change)
        sources = {self.source(*rescue) for text in texts for rescue in words.rescues(text)}
        for member, directory in sorted(sources):
            self.rescue(self.cluster.members[member], directory)
        survivor = next(filter(None, map(words.SURVIVOR.search, texts)), None)
        if survivor and self.cluster.case.faults_of("failed-join"):
            self.force_new_cluster(self.cluster.members[int(survivor[1])])

    def fail(self, advice: str, reason: str) -> None:
        self.failures.append(f"the advice `{advice}` fails: {' '.join(reason.split())[-QUOTED_CHARACTERS:]}")

    def run(self, advice: str, command: list[str]) -> subprocess.CompletedProcess[str]:
        self.followed.append(advice)
        try:
            process = subprocess.run(
                command, input="", capture_output=True, text=True, errors="replace", timeout=LIMIT_SECONDS, check=False
            )
        except subprocess.TimeoutExpired:
            process = subprocess.CompletedProcess(command, -1, "", f"It did not end within {LIMIT_SECONDS} s.")
        with open(LOGS / "remedies.out", "a") as log:
            log.write(f"$ {advice}\n{process.stdout}{process.stderr}status {process.returncode}\n")
        return process

    def require_success(self, advice: str, command: list[str], statuses: tuple[int, ...] = (0,)) -> None:
        process = self.run(advice, command)
        if process.returncode not in statuses:
            self.fail(advice, f"{process.stderr or process.stdout} (status {process.returncode})")

    def look(self, advice: str) -> None:
        try:
            command = shlex.split(advice)
        except ValueError as error:
            self.fail(advice, str(error))
            return
        is_attach = command[:2] == ["quarterdeck", "attach"]
        if is_attach:
            hosts = [word.removeprefix("ssh://") for word in command if word.startswith("ssh://")]
        else:
            hosts = command[1:2] if command[:1] == ["ssh"] else []
        nodes = [node for host in hosts if (node := self.node_at(host)) is not None]
        if not nodes or len(nodes) < len(hosts):
            self.fail(advice, "it is not a command for nodes of this cluster")
            return
        # The outlets cannot know that a machine is gone.
        running = set(nodes) - self.cluster.case.members_with("gone")
        operator = [*network.on_host("operator"), *self.programs.as_user]
        if running and is_attach:
            login = [] if "--user" in command else login_flags(self.cluster.case)
            whole = [*operator, self.programs.quarterdeck, *command[1:], *login, "--alerts", "--json"]
            self.check_verdict(advice, self.run(advice, whole), running)
        elif running:
            self.require_success(advice, [*operator, *command])

    def node_at(self, host: str) -> int | None:
        known = {text: m.number for m in self.cluster.members for text in (m.name, network.address(m.number))}
        return known.get(host.removeprefix("root@"))

    def check_verdict(self, advice: str, process: subprocess.CompletedProcess[str], running: set[int]) -> None:
        try:
            answer = answers.from_attach(process.stdout, process.returncode)
        except (ValueError, LookupError):
            self.fail(advice, f"it gives no verdict: {process.stderr}")
            return
        for error in words.SSH_ERROR.finditer(f"{process.stderr}\n{answer.sentence}"):
            if self.node_at(error[1]) in running:
                self.fail(advice, error[0])
        answer = replace(answer, outlet=f"the advice `{advice}`", time=time.time())
        self.failures += false_statements(answer, self.truth.through_nodes(sorted(running)))

    def change_members(self, advice: str) -> None:
        case = self.cluster.case
        # A member that has founded its own cluster does not know the others.
        working = self.truth.writing - self.truth.silent - case.members_with("new-cluster")
        voters = working & set(case.named) or working or self.truth.voters
        flags = ["--endpoints", ",".join(self.cluster.members[voter].client_url for voter in sorted(voters))]
        flags += certificates.OPERATOR_FLAGS if case.tls else []
        flags += [] if case.login == "none" else ["--user", f"root:{PASSWORD}"]
        self.has_changed = True
        self.require_success(advice, [find_beside(self.programs.etcd, "etcdctl"), *flags, *advice.split()[1:]])

    def source(self, directory: str, named: int | None) -> tuple[int, str]:
        """The member and the directory to rescue. Where the advice leaves them open, any sound member will do."""
        members = self.cluster.members
        owner = next((member.number for member in members if str(member.directory) == directory), named)
        owner = min(self.truth.sound, default=0) if owner is None else owner
        return owner, str(members[owner].directory) if directory == "DATA_DIR" else directory

    def rescue(self, member: Member, directory: str) -> None:
        arguments = ["snapshot", "rescue", directory, str(HOME / f"{member.name}-backup.db")]
        self.has_changed = True
        with member.control:
            member.kill()
            command = [*self.programs.as_user, self.programs.quarterdeck, *arguments]
            self.require_success(f"quarterdeck snapshot rescue {directory} backup.db", command, RESCUED_STATUSES)

    def force_new_cluster(self, member: Member) -> None:
        advice = f"start {member.name} once with --force-new-cluster"
        self.followed.append(advice)
        self.has_changed = True
        for flags in (["--force-new-cluster"], []):
            member.kill()
            member.start(*flags)
            if not eventually(lambda: member.client.put("recovered"), WRITE_SECONDS):
                self.fail(advice, f"it takes no write after the start {'with' if flags else 'without'} the flag")
                return
