"""The contents of truth.json: what was done in a night, and what clients felt. Times are in ms since 1970."""

import json
import time
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any


def now() -> int:
    return int(time.time() * 1000)


@dataclass
class Span:
    start: int
    end: int

    def overlaps(self, other: "Span", margin_ms: int = 0) -> bool:
        return self.start - margin_ms <= other.end and other.start <= self.end + margin_ms

    def contains(self, other: "Span", margin_ms: int = 0) -> bool:
        return self.start - margin_ms <= other.start and other.end <= self.end + margin_ms


@dataclass
class Harm(Span):
    """Calls through this member failed or took over a second."""

    member: str


@dataclass
class Action(Span):
    """A noise, or a fault of the recorder."""

    what: str


@dataclass
class Fault(Span):
    """A true cause."""

    what: str
    # Each of these names is right.
    causes: list[str]
    # Each of these members is right. Empty: the whole cluster.
    members: list[str]
    harmed: bool = False
    # The keys and the client's address, for a load.
    prefix: str = ""
    caller: str = ""
    # For trouble without a known cause: a pattern that the opening or the three lists of its report must match.
    fact: str = ""


@dataclass
class Consequence:
    """An event that really happened. A report may state it, but it does not count as the true cause."""

    cause: str
    # Empty: any member.
    members: list[str]


@dataclass
class Outcome(Span):
    """One episode, from its first fault to the cluster's recovery."""

    kind: str
    faults: list[Fault] = field(default_factory=list)
    consequences: list[Consequence] = field(default_factory=list)
    noise: list[Action] = field(default_factory=list)
    gaps: list[Action] = field(default_factory=list)
    harmed: bool = False
    # A member restarted, or the term changed.
    left_traces: bool = False


@dataclass
class Truth(Span):
    seed: int
    engine: str
    version: str
    size: int
    has_logs: bool
    is_quiet: bool
    cpu_percent: int
    episodes: list[Outcome] = field(default_factory=list)
    harm: list[Harm] = field(default_factory=list)
    # The machine did not run the night's own process during these spans.
    stalls: list[Span] = field(default_factory=list)
    # The seconds in which the kernel held a member back at its CPU limit, in at least two periods.
    throttles: list[Span] = field(default_factory=list)
    # The reason why the night ended early. Its finished episodes are still scored.
    error: str = ""

    def save(self, folder: Path) -> None:
        (folder / "truth.json").write_text(json.dumps(asdict(self), indent=1) + "\n")


def load(folder: Path) -> Truth:
    fields = json.loads((folder / "truth.json").read_text())
    fields["episodes"] = [decode_outcome(episode) for episode in fields["episodes"]]
    fields["harm"] = [Harm(**harm) for harm in fields["harm"]]
    fields["stalls"] = [Span(**stall) for stall in fields["stalls"]]
    fields["throttles"] = [Span(**span) for span in fields.get("throttles", [])]
    return Truth(**fields)


def decode_outcome(fields: dict[str, Any]) -> Outcome:
    lists = {"faults": Fault, "consequences": Consequence, "noise": Action, "gaps": Action}
    decoded = {key: [kind(**item) for item in fields[key]] for key, kind in lists.items()}
    return Outcome(**(fields | decoded))
