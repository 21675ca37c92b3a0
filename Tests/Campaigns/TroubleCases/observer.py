"""Watches the members' processes and terms while the outlets are asked. It changes nothing."""

import threading
import time
from functools import partial

from .cluster import Cluster
from .member import Member

INTERVAL_SECONDS = 1
# A member reports its status within milliseconds. The outlets' shortest timeout is a second.
SLOW_SECONDS = 0.9


class Observer:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.stopping = threading.Event()
        # Each list is written only by the thread of its member, and holds the changes in their order.
        self.pids: list[list[int]] = [[self.pid(member)] for member in cluster.members]
        self.terms: list[list[int]] = [[] for _ in cluster.members]
        self.slowest_seconds = [0.0 for _ in cluster.members]
        for member in cluster.members:
            cluster.in_background(partial(self.watch, member))

    def watch(self, member: Member) -> None:
        pids = self.pids[member.number]
        terms = self.terms[member.number]
        while not self.stopping.is_set() and not self.cluster.closing.is_set():
            pid = self.pid(member)
            asked = time.monotonic()
            status = member.client.status(seconds=2)
            if self.stopping.is_set():
                return
            if status:
                self.slowest_seconds[member.number] = max(self.slowest_seconds[member.number], time.monotonic() - asked)
            if pid != pids[-1]:
                pids.append(pid)
            # A member that is cut off raises its term all the time. That is a steady state, so only terms with
            # a leader count.
            if status and status.leader_id and [status.term] != terms[-1:]:
                terms.append(status.term)
            self.stopping.wait(INTERVAL_SECONDS)

    def pid(self, member: Member) -> int:
        """A member that panics at each start is steadily down, even if a poll meets one of its short processes."""
        return 0 if member.number in self.cluster.case.members_with("damaged") else member.pid

    def stop(self) -> None:
        self.stopping.set()

    def stayed_up(self, member: Member) -> bool:
        return member.is_running and self.pids[member.number] == [member.pid]

    def elections(self, member: Member) -> int:
        return max(0, len(self.terms[member.number]) - 1)

    @property
    def saw_overload(self) -> bool:
        """True if the machine was so slow that the outlets may have run into their timeouts."""
        steady = [member for member in self.cluster.members if self.stayed_up(member)]
        return any(self.slowest_seconds[member.number] > SLOW_SECONDS for member in steady)

    @property
    def saw_elections(self) -> bool:
        return any(self.elections(member) for member in self.cluster.members)

    @property
    def saw_changes(self) -> bool:
        """True if outlets may have seen different states because they looked at different moments."""
        return any(len(changes) > 1 for changes in self.pids + self.terms)
