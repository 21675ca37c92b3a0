"""The laws of `report --logs --json`: every subset of the logs is true, and another log removes no fact."""

import math
import re
from collections.abc import Iterator
from datetime import datetime
from typing import Any

from .episodes import Truth

Report = dict[str, Any]

# A stated time may differ by this much from the measured one. journalctl's default form has only whole seconds.
SLACK_SECONDS = 2
# A leader notices the loss of its quorum within two election timeouts, and its follower needs two more.
NOTICE_SECONDS = 5
# The members may need this long to elect a leader after a fault has ended.
RECOVERY_SECONDS = 20
# The members that a cause blames, and the faults that make it true.
BLAME = {
    r"(m\d) went down": ("down",),
    r"majority lost: (.*) down": ("down",),
    r"(m\d) deposed": ("cut-off", "hang", "down"),
    r"(m\d) (?:was stopped|was removed|ended with an error)": (),
}


def unix_time(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def span(row: dict[str, str], truth: Truth) -> tuple[float, float]:
    return unix_time(row["from"]), unix_time(row["until"]) if row.get("until") else truth.end


def false_statements(report: Report, truth: Truth) -> Iterator[str]:
    if "no change of the leader" in report["summary"]:
        yield report["summary"]
    for gap in report.get("withoutLeader", []):
        start, end = span(gap, truth)
        if truth.has_write(start + SLACK_SECONDS, end - SLACK_SECONDS, gap.get("member")):
            yield f"a write succeeded during {gap}"
        if gap.get("othersLeader") and not truth.has_write(start, end):
            yield f"the others had no leader during {gap}"
        for member in gap.get("silent", []):
            if not truth.has_harm(member, ("hang", "down"), start, end):
                yield f"{member} ran during {gap}"
    for absence in report["absences"]:
        at = unix_time(absence["fromAtLatest"])
        # Without a line about the end, that time is the next start's.
        if not truth.has_harm(absence["member"], ("down",), at - NOTICE_SECONDS, at + SLACK_SECONDS):
            yield f"the member ran during {absence}"
    for election in report["elections"]:
        yield from (f"{text}: {election}" for text in election_errors(election, truth))


def election_errors(election: dict[str, Any], truth: Truth) -> Iterator[str]:
    at = unix_time(election["at"])
    start, end = (at - election.get("noLeaderAtLeast", 0) / 1e6, at) if "term" in election else (at, truth.end)
    if truth.has_write(start + SLACK_SECONDS, end - SLACK_SECONDS):
        yield "a write succeeded without a leader"
    earliest = at - election.get("noLeaderAtMost", math.inf) / 1e6
    for harms in truth.episodes:
        lost, back = harms[-1].start, harms[-1].end
        if len(harms) != 2 or truth.has_write(lost + SLACK_SECONDS, at - SLACK_SECONDS) or at < lost + NOTICE_SECONDS:
            continue
        if "term" not in election and back > at:
            yield f"the loss is dated {at - lost:.0f} s late"
        elif election["causeName"] != "transfer" and earliest > lost + NOTICE_SECONDS:
            yield f"the outage began {at - lost:.0f} s before"
    for pattern, kinds in BLAME.items():
        blamed = re.match(pattern, election["cause"])
        for member in re.findall(r"\bm\d\b", blamed[1]) if blamed else []:
            if not truth.has_harm(member, kinds, at - RECOVERY_SECONDS, at + SLACK_SECONDS):
                yield f"{member} is wrongly blamed"


def is_told(report: Report, member: str | None, at: float, truth: Truth) -> bool:
    """True if the report says that the member, or the whole cluster, had no leader at that time."""
    spans = [span(gap, truth) for gap in report.get("withoutLeader", []) if gap.get("member") in (None, member)]
    return any(start <= at <= end for start, end in spans)


def omissions(report: Report, truth: Truth) -> Iterator[str]:
    """For the report on all logs."""
    for harms in truth.episodes:
        start, end = harms[-1].start + NOTICE_SECONDS, min(harms[-1].end, truth.end) - SLACK_SECONDS
        if len(harms) == 2 and not (is_told(report, None, start, truth) and is_told(report, None, end, truth)):
            yield f"the lost quorum is not told: {harms}"
        if len(harms) == 1 and harms[0].kind == "cut-off" and not is_told(report, harms[0].member, start, truth):
            yield f"the time without a leader is not told: {harms}"
    for election in report["elections"]:
        if election["cause"].endswith("stepped down: a higher term"):
            yield f"the member with the higher term is not named: {election}"


def lost_facts(fewer: Report, more: Report, truth: Truth) -> Iterator[str]:
    for gap in fewer.get("withoutLeader", []):
        if not is_told(more, gap.get("member"), sum(span(gap, truth)) / 2, truth):
            yield str(gap)
    kept = {(absence["member"], absence.get("until", "")[:19]) for absence in more["absences"]}
    yield from (str(old) for old in fewer["absences"] if (old["member"], old.get("until", "")[:19]) not in kept)
    terms = {election.get("term") for election in more["elections"]}
    yield from (str(old) for old in fewer["elections"] if old.get("term") not in terms)
