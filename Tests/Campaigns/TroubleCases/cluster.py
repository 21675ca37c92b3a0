"""Founds the cluster of a case, and owns its processes and background threads."""

import threading
from collections.abc import Callable
from pathlib import Path

from harness.errors import SetupError
from harness.waiting import concurrently, eventually, require

from . import certificates, network
from .cases import Case
from .member import Member
from .programs import Programs
from .sandbox import WORK

KEY_COUNT = 60
OLD_KEY_COUNT = 10


class Cluster:
    def __init__(self, case: Case, programs: Programs, member_type: type[Member] = Member) -> None:
        self.case = case
        self.members = [member_type(number, case, programs) for number in range(case.size)]
        self.voters = self.members[:case.voters]
        self.closing = threading.Event()
        self.threads: list[threading.Thread] = []
        # The members' names by their IDs in hexadecimal.
        self.names: dict[str, str] = {}
        # The Unix time when all faults were in effect.
        self.broken_since = 0.0

    def found(self) -> None:
        """Returns when every member works and member 0 leads."""
        if self.case.tls:
            intermediate = certificates.LONG_LIFE_SECONDS if self.case.chain else None
            for member in self.members:
                certificates.issue_for_member(member.number, "client", intermediate_seconds=intermediate)
                certificates.issue_for_member(member.number, "peer", intermediate_seconds=intermediate)
        differing = self.case.faults_of("old-data", "other-data")
        snapshots = self.take_snapshots() if differing else {}
        for member in self.founders:
            member.founders = self.founders
            if differing:
                kinds = [fault["kind"] for fault in differing if fault["member"] == member.number]
                member.restore(snapshots[kinds[0] if kinds else "current"])
        for member in self.founders:
            member.start()
        require(self.move_leader, "m0 to lead")
        if differing:
            # An engine may notice the difference and stop a member. The case goes on with the others.
            self.leader.client.put("ready")
            eventually(lambda: not any(self.members[fault["member"]].is_running for fault in differing), 4)
            require(self.move_leader, "a leader")
        else:
            write_keys(self.leader, range(KEY_COUNT), b"current")
        for learner in self.members[self.case.voters:]:
            self.add_learner(learner)
        if self.case.login != "none":
            self.require_logins()
        require(lambda: self.leader.client.put("ready"), "the first write")
        require(lambda: all(member.client.has("ready") for member in self.present(self.members)), "replication")
        for member in self.present(self.members):
            if status := member.client.status():
                self.names[f"{status.member_id:x}"] = member.name
        require(self.move_leader, "m0 to lead")

    def require_logins(self) -> None:
        """The judge logs in as root now, since a login needs a quorum."""
        client = self.leader.client
        require(client.enable_authentication, "authentication to be enabled")
        for member in self.members:
            member.client.token = client.token

    def present(self, members: list[Member]) -> list[Member]:
        """Leaves out the members that never join, or have stopped themselves because the data differ."""
        if not self.case.faults_of("old-data", "other-data"):
            return [member for member in members if member.number not in self.case.members_with("failed-join")]
        return [member for member in members if member.is_running] or members

    @property
    def founders(self) -> list[Member]:
        return [voter for voter in self.voters if voter.number not in self.case.members_with("failed-join")]

    @property
    def leader(self) -> Member:
        """The member that leads when the faults begin."""
        return self.present(self.voters)[0]

    def take_snapshots(self) -> dict[str, Path]:
        """Runs member 0 alone to produce the current data, an older state of them, and data with other values."""
        member = self.members[0]
        snapshots = {kind: WORK / f"{kind}.db" for kind in ("current", "old-data", "other-data")}
        for kind in ["current"] + (["other-data"] if self.case.faults_of("other-data") else []):
            member.start()
            write_keys(member, range(OLD_KEY_COUNT), b"current")
            if kind == "current":
                save_snapshot(member, snapshots["old-data"])
            write_keys(member, range(OLD_KEY_COUNT, KEY_COUNT), kind.encode()[:7])
            save_snapshot(member, snapshots[kind])
            member.erase()
        return snapshots

    def add_learner(self, learner: Member) -> None:
        def is_listed() -> bool:
            self.leader.client.add_learner(learner.peer_url)
            return all(learner.peer_url in (voter.client.peer_urls() or ()) for voter in self.present(self.voters))

        require(is_listed, "the learner to be added")
        learner.founders = self.members
        learner.start("--initial-cluster-state=existing")

    def move_leader(self) -> bool:
        """Asks whichever member leads to hand over to `leader`. Returns whether all voters already follow it."""
        voters = self.present(self.voters)
        statuses = concurrently(lambda member: member.client.status(), voters)
        first = statuses[0]
        if not first:
            return False
        for member, status in zip(voters[1:], statuses[1:]):
            if status and status.leader_id == status.member_id:
                member.client.move_leader(first.member_id)
        return all(status and status.leader_id == first.member_id for status in statuses)

    def in_background(self, work: Callable[[], None]) -> None:
        """Runs `work` on a thread. It must return soon after `closing` is set."""
        thread = threading.Thread(target=work, daemon=True)
        self.threads.append(thread)
        thread.start()

    def close(self) -> None:
        self.closing.set()
        for thread in self.threads:
            thread.join()
        for member in self.members:
            member.erase()
        network.heal()


def write_keys(member: Member, numbers: range, value: bytes) -> None:
    # A put that is retried could count twice, so a delete that changes nothing waits for the member.
    require(lambda: member.client.delete("absent"), f"{member.name} to start")
    for number in numbers:
        if not member.client.put(f"data/{number:02}", value, seconds=30):
            raise SetupError(f"{member.name} refused the initial data")


def save_snapshot(member: Member, path: Path) -> None:
    data = member.client.snapshot()
    if not data:
        raise SetupError(f"{member.name} did not send a snapshot")
    path.write_bytes(data)
