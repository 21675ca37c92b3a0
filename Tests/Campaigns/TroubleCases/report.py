"""Prints a line for each seed, and the figures of a campaign."""

from collections.abc import Callable

from .answers import Answer
from .cases import INCIDENTS, ON_CALL_INCIDENTS, WEIGHTS
from .questions import SUBSET
from .result import Result
from .words import describe, names

# The heading in the table of faults, the meaning, and the test for a seed.
FIGURES: list[tuple[str, str, Callable[[Result], object]]] = [
    ("wrong", 'green or "may fail" where the judge disagrees', lambda result: result.score.wrong),
    ("differ", "outlets that disagree with each other", lambda result: result.score.disagreement),
    ("alert", "alerts on a healthy cluster", lambda result: result.score.false_alerts),
    ("untrue", "false statements or harmful advice", lambda result: result.score.false_statements),
    ("law", "broken laws, or advised commands that fail", lambda result: result.score.violations),
    ("excused", "green, with the claim named as not checked (no failure)", lambda result: result.score.excused),
    ("not set up", "cases that could not be set up (not scored)", lambda result: result.error),
]


def summarize(answer: Answer) -> str:
    part = f" {names(answer.named)}" if answer.outlet == SUBSET and answer.named else ""
    summary = f"{answer.outlet}{part} {answer.status}"
    if answer.may_fail is not None:
        return f"{summary} ({names(answer.may_fail)} may fail)"
    if answer.spare is not None:
        return f"{summary} ({f'any {answer.spare}' if answer.spare else 'none'} may fail)"
    return summary


def print_result(result: Result, verbose: bool) -> None:
    score = result.score
    remarks = {
        "NOT SET UP": result.error,
        "WRONG": ", ".join(score.wrong),
        "DIFFER": score.disagreement,
        "ALERT": ", ".join(score.false_alerts),
        "excused": ", ".join(score.excused),
    }
    parts = [f"{label}: {text}" for label, text in remarks.items() if text]
    if result.answers and (parts or verbose):
        parts.append(", ".join(summarize(answer) for answer in result.answers))
        changes = ["the state changed with time"] if result.saw_changes else []
        parts.append("judge: " + "; ".join((result.findings or ["found nothing"]) + changes))
    elif result.answers:
        parts.append("/".join(sorted({answer.status for answer in result.answers})))
    if result.attempts > 1:
        parts.append(f"run {result.attempts} times because of overload")
    mark = "FAIL" if result.failed else "pass"
    lines = [" | ".join([f"{result.case.seed:4} {mark} {result.seconds:3.0f} s  {describe(result.case)}", *parts])]
    lines += [f"{'':17}UNTRUE   {statement}" for statement in score.false_statements]
    lines += [f"{'':17}LAW      {violation}" for violation in score.violations]
    lines += [f"{'':17}followed {advice}" for advice in result.followed if verbose]
    for answer in result.answers if verbose else []:
        unchecked = f" [not checked: {', '.join(sorted(answer.not_checked))}]" if answer.not_checked else ""
        lines.append(f"{'':17}{answer.outlet:9}{answer.sentence or '-'}{unchecked}")
    print("\n".join(lines), flush=True)


def print_faults(results: list[Result]) -> None:
    """A seed with two kinds of faults counts in both rows."""
    print(f"\n{'fault':20}{'seeds':>6}" + "".join(f"{heading:>12}" for heading, _, _ in FIGURES))
    groups = {"none": [result for result in results if not result.case.faults]}
    for kind in [*WEIGHTS, "no-commit", *INCIDENTS, *ON_CALL_INCIDENTS, "power-loss"]:
        groups[kind] = [result for result in results if result.case.faults_of(kind)]
    groups["(through ssh)"] = [result for result in results if result.case.nodes]
    for kind, group in groups.items():
        counts = [sum(1 for result in group if applies(result)) for _, _, applies in FIGURES]
        if group:
            print(f"{kind:20}{len(group):6}" + "".join(f"{count:12}" for count in counts))


def print_figures(results: list[Result], seconds: float, jobs: int) -> None:
    print(f"\n{f'Seeds: {len(results)}, in {seconds:.0f} s with --jobs {jobs}':58}seeds")
    for _, meaning, applies in FIGURES:
        seeds = sorted(result.case.seed for result in results if applies(result))
        print(f"{meaning:58}{len(seeds):5}   {' '.join(map(str, seeds))}".rstrip())
