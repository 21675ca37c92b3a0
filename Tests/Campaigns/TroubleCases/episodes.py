"""Kills, pauses and cuts one or two of three members, and keeps the truth about it. All times are Unix times."""

import math
import signal
import time
from dataclasses import dataclass, field
from functools import partial

from harness.waiting import require, sleep_until

from . import network
from .cases import Fault
from .cluster import Cluster
from .member import Member

# A member logs a silent peer after 5 s, and the report needs that line.
FAULT_SECONDS = 13
WRITE_PAUSE_SECONDS = 0.2


@dataclass
class Harm:
    member: str
    # "down", "hang" or "cut-off".
    kind: str
    start: float
    end: float = math.inf


@dataclass(frozen=True)
class Write:
    """An acknowledged write. Its member had a leader with a quorum at some time in between."""

    member: str
    start: float
    end: float


@dataclass
class Truth:
    # The harms of an episode end together.
    episodes: list[list[Harm]] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    # When the logs were taken.
    end: float = math.inf

    def has_write(self, start: float, end: float, member: str | None = None) -> bool:
        return any(start < write.start and write.end < end and member in (None, write.member) for write in self.writes)

    def has_harm(self, member: str, kinds: tuple[str, ...], start: float, end: float) -> bool:
        own = [harm for episode in self.episodes for harm in episode if harm.member == member]
        return any(harm.kind in kinds and harm.start <= end and start <= harm.end for harm in own)


def start_writers(cluster: Cluster, truth: Truth) -> None:
    def write(member: Member) -> None:
        while not cluster.closing.wait(WRITE_PAUSE_SECONDS):
            start = time.time()
            if member.client.put("witness", seconds=1):
                truth.writes.append(Write(member.name, start, time.time()))

    for member in cluster.members:
        cluster.in_background(partial(write, member))


def play(cluster: Cluster, faults: list[Fault], heals: bool) -> list[Harm]:
    """Member 0 leads at the beginning."""
    require(cluster.move_leader, "m0 to lead")
    harms = []
    for fault in faults:
        sleep_until(time.monotonic() + fault["after_seconds"])
        member = cluster.members[fault["member"]]
        harms.append(Harm(member.name, fault["kind"], time.time()))
        if fault["kind"] == "down":
            member.kill()
        elif fault["kind"] == "hang":
            member.pause()
        else:
            others = [other.number for other in cluster.members if other is not member]
            cuts = [cut for other in others for cut in ([member.number, other], [other, member.number])]
            network.cut_links(cuts, "packets", fault["how"])
    sleep_until(time.monotonic() + FAULT_SECONDS)
    if not heals:
        return harms
    network.heal()
    for fault, harm in zip(faults, harms, strict=True):
        member = cluster.members[fault["member"]]
        harm.end = time.time()
        if harm.kind == "down":
            member.start()
        elif harm.kind == "hang":
            member.send_signal(signal.SIGCONT)
    require(lambda: all(member.client.put("back") for member in cluster.members), "writes after the faults")
    return harms
