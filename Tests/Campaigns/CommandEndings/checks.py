"""Judges the observation of a trial."""

import os
import re
import signal

from .cases import Case, Trial
from .observation import Limits, Observation

KINDS = ("hang", "slow TERM", "orphan", "crash", "no result", "wrong failure")


def abridged(command_line: str) -> str:
    """Leaves out the folders, and the options after the first few."""
    return re.sub(r"/\S*/", "", command_line)[:80]


def failures(case: Case, trial: Trial, seen: Observation, limits: Limits) -> dict[str, str]:
    """The description of each failed check, by its kind."""
    found = {}
    if seen.got_term and seen.seconds > limits.term_seconds:
        outcome = "still ran" if seen.status is None else "ended"
        found["slow TERM"] = f"it {outcome} {seen.seconds:.1f} s after SIGTERM"
    if seen.status is None:
        # The campaign has killed it, so it could not end its children.
        return found or {"hang": f"it still ran after {seen.seconds:.0f} s"}
    if seen.orphans:
        found["orphan"] = "it left " + "; ".join(map(abridged, seen.orphans))
    if seen.status < 0 and not (seen.got_term and seen.status == -signal.SIGTERM):
        found["crash"] = f"it ended with {signal.Signals(-seen.status).name}"
    elif not seen.got_term:
        found |= failures_of_own_end(case, trial, seen)
    return found


def failures_of_own_end(case: Case, trial: Trial, seen: Observation) -> dict[str, str]:
    # A command that should keep running owes a reason also with status 0.
    expected = trial.command.result if seen.status == 0 and trial.command.ends else r"\w"
    if not re.search(expected, seen.output):
        return {"no result": f"it ended with status {seen.status}, and without a result or a reason"}
    # These two checks find a wrong command line, which would pass all others.
    if seen.status == os.EX_USAGE:
        return {"wrong failure": "it refused its arguments"}
    if case.fault == "healthy" and (seen.status not in (0, *trial.command.verdicts) or not trial.command.ends):
        return {"wrong failure": f"it ended with status {seen.status} on a healthy cluster"}
    return {}
