"""Checks "may fail": kills voters, writes through the others, and restarts the voters."""

from collections.abc import Callable
from contextlib import ExitStack

from harness.waiting import concurrently, eventually

from .cluster import Cluster
from .judge import Finding, Judgement
from .member import Member
from .words import names

WRITE_SECONDS = 15
RETURN_SECONDS = 20


class Failover:
    """An attempt can change the cluster for good: a restart ends connections that an expired certificate cannot
    open again. So a failure counts only on a cluster that no earlier attempt has touched.
    """

    def __init__(self, cluster: Cluster, judgement: Judgement, rebuild: Callable[[], Cluster]) -> None:
        self.cluster = cluster
        self.judgement = judgement
        self.rebuild = rebuild
        self.is_touched = False
        # True if a member that an attempt has killed is still missing.
        self.is_spent = False

    def discard_cluster(self) -> None:
        """The next attempt builds a new cluster, because this one was changed."""
        self.is_touched = self.is_spent = True

    def check(self, victims: frozenset[int]) -> Finding | None:
        """Returns why these voters may not fail together, or None if they may."""
        if not victims <= self.judgement.voters:
            return Finding(f"not a voter: {names(victims)}", victims, frozenset({"identity"}))
        if self.is_touched and not self.is_spent and not self.attempt(victims):
            return None
        if self.is_touched:
            self.cluster = self.rebuild()
        self.is_touched = True
        return self.attempt(victims)

    def attempt(self, victims: frozenset[int]) -> Finding | None:
        self.is_spent = True
        killed = [self.cluster.members[number] for number in victims]
        running = [member for member in killed if member.is_running]
        returning = [member for member in killed if member.number in self.judgement.serving]
        survivors = self.judgement.voters - victims
        expired = {number for fault in self.cluster.case.faults_of("expired") for number in fault["members"]}
        with ExitStack() as held:
            for member in killed:
                held.enter_context(member.control)
            for member in killed:
                member.kill()
            if not self.any_writes([self.cluster.members[number] for number in survivors], WRITE_SECONDS):
                claims = {"links", "service"} | ({"restart"} if expired else set())
                return Finding(f"no write succeeds without {names(victims)}", survivors, frozenset(claims))
            for member in returning:
                member.start()
        missing = {member.number for member in returning if not self.any_writes([member], RETURN_SECONDS)}
        if missing:
            text = f"no return after a restart: {names(missing)}"
            return Finding(text, frozenset(missing | expired), frozenset({"restart"} if expired else {"links"}))
        self.is_spent = not set(running) <= set(returning)
        return None

    def any_writes(self, members: list[Member], seconds: float) -> bool:
        successes: list[Member] = []

        def attempt(member: Member) -> bool:
            if not successes and self.write(member):
                successes.append(member)
            return bool(successes)

        return any(concurrently(lambda member: eventually(lambda: attempt(member), seconds), members))

    def write(self, member: Member) -> bool:
        if self.judgement.takes_puts:
            return member.client.put("failover", seconds=2, verify=True)
        # A full cluster refuses puts whoever fails. A delete needs the quorum too.
        return member.client.delete("absent", seconds=2, verify=True)
