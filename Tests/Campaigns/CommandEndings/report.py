"""Prints the failures of each case, and the score."""

from collections import Counter

from . import checks
from .cases import Case
from .observation import Limits, Observation


def last_line(output: str) -> str:
    return output.strip().rpartition("\n")[2][:200] or "no output"


class Report:
    """Confined to the main thread."""

    def __init__(self, limits: Limits, is_verbose: bool) -> None:
        self.limits = limits
        self.is_verbose = is_verbose
        self.failures: Counter[str] = Counter()
        self.case_count = 0
        self.passed: list[Observation] = []
        self.trial_count = 0
        self.term_count = 0

    def add(self, case: Case, observations: list[Observation]) -> None:
        lines = [str(case)]
        for trial, seen in zip(case.trials, observations, strict=True):
            found = checks.failures(case, trial, seen, self.limits)
            self.failures.update(found.keys())
            lines += [f"  FAILED {kind}: {trial}: {text} [{last_line(seen.output)}]" for kind, text in found.items()]
            if not found:
                self.passed.append(seen)
            if not found and self.is_verbose:
                lines.append(f"  {trial}: status {seen.status} after {seen.seconds:.1f} s [{last_line(seen.output)}]")
        self.case_count += 1
        self.trial_count += len(observations)
        self.term_count += sum(seen.got_term for seen in observations)
        print(*lines, sep="\n", flush=True)

    def add_setup_failure(self, case: Case, error: Exception) -> None:
        self.failures["setup"] += 1
        print(f"{case}\n  FAILED setup: {error}", flush=True)

    def print_score(self) -> None:
        print(f"{self.case_count} cases, {self.trial_count} runs of commands, {self.term_count} of them with SIGTERM")
        for got_term, subject in ((False, "end"), (True, "end after SIGTERM")):
            slowest = max((seen.seconds for seen in self.passed if seen.got_term == got_term), default=0)
            print(f"slowest passing {subject}: {slowest:.1f} s")
        print(", ".join(f"{kind}: {self.failures[kind]}" for kind in (*checks.KINDS, "setup")))
