"""Prints the scores of a campaign of nights."""

import time
from collections import Counter

from .plan import KINDS
from .scoring import OUTSIDE, Score, describe_harm, harm_outside
from .truth import Truth

# These measures depend only on the truth, so all builds share them.
FACTS = ["episodes", "incidents", "harmless"]
MEASURES = ["wrong", "unreported", "named", "on quiet night", "spurious", "gap unnamed"]
# The targets for 200 incidents.
SAMPLE, MAX_WRONG, MIN_NAMED = 200, 2, 170


def clock(moment: int) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(moment / 1000))


def print_rows(rows: list[list[str]]) -> None:
    widths = [max(len(cell) for cell in column) for column in zip(*rows)]
    rule = ["-" * widths[0], *("-" * (width - 1) + ":" for width in widths[1:])]
    print()
    for row in [rows[0], rule, *rows[1:]]:
        cells = [row[0].ljust(widths[0]), *(cell.rjust(width) for cell, width in zip(row[1:], widths[1:]))]
        print(f"| {' | '.join(cells)} |")


def print_misses(score: Score) -> None:
    for miss in sorted(score.misses, key=lambda miss: (miss.seed, miss.at)):
        print(f"{miss.measure}: night {miss.seed}, {clock(miss.at)} {miss.done} -> {miss.detail}")


def print_disturbances(truths: list[Truth]) -> None:
    """Prints the events that the generator did not plan."""
    print(f"\nnights: {len(truths)}, stalls of the machine: {sum(len(truth.stalls) for truth in truths)}", end="")
    print(f", spans of harm outside every episode: {sum(len(harm_outside(truth)) for truth in truths)}")
    for truth in truths:
        for stall in truth.stalls:
            print(f"stall: night {truth.seed}, {clock(stall.start)}, {stall.end - stall.start} ms")
        for harm in harm_outside(truth):
            print(f"harm outside: night {truth.seed}, {clock(harm.start)}, {describe_harm([harm])}")
        if truth.error:
            print(f"error: night {truth.seed} ended early: {truth.error}")


def print_kinds(scores: dict[str, Score]) -> None:
    """The keys of `scores` are prefixes for the headings."""
    first = next(iter(scores.values()))
    rows = [["kind", *FACTS, *(f"{label}{measure}" for label in scores for measure in MEASURES)]]
    kinds = [kind for kind in [*KINDS, OUTSIDE] if any(kind in score.counts for score in scores.values())]
    for title, chosen in [*((kind, [kind]) for kind in kinds), ("total", kinds)]:
        row = [title]
        for score, measures in [(first, FACTS), *((score, MEASURES) for score in scores.values())]:
            counts = sum((score.counts[kind] for kind in chosen), Counter[str]())
            row += [str(counts[measure]) for measure in measures]
        rows.append(row)
    print_rows(rows)


def print_targets(scores: dict[str, Score]) -> bool:
    """Returns whether the first score meets all targets."""
    first = next(iter(scores.values()))
    incidents = first.total("incidents")
    max_wrong = incidents * MAX_WRONG // SAMPLE
    min_named = -(-incidents * MIN_NAMED // SAMPLE)
    lines = [
        ("a wrong cause stated as a fact, or a true one ruled out", "wrong", f"at most {max_wrong}"),
        ("harm to clients without an incident", "unreported", "0"),
        ("the true cause is stated, or is the first of at most three candidates", "named", f"at least {min_named}"),
        ("incidents on quiet nights", "on quiet night", "0"),
        ("incidents on other nights that match no episode and no harm", "spurious", "0"),
        ("incidents without an episode, while a member was at its CPU limit", "throttled", ""),
        (f"elections with other causes in recording and logs, of {first.total('elections')}", "two causes", "0"),
        ("elections whose cause only one of them has", "cause in one report", ""),
        (f"gaps that are not named, of {first.total('gaps')}", "gap unnamed", ""),
        (f"unknown kinds without their fact in the opening or the lists, of {first.total('facts')}", "no fact", ""),
        (f"loads without their prefix, of {first.total('loads')}", "no prefix", ""),
        (f"loads without their caller, of {first.total('loads')}", "no caller", ""),
    ]
    rows = [[f"in {incidents} incidents", *(f"{label}score" for label in scores), "target"]]
    for title, measure, target in lines:
        rows.append([title, *(str(score.total(measure)) for score in scores.values()), target])
    print_rows(rows)
    must_be_zero = [first.total(measure) for measure in ("unreported", "on quiet night", "spurious", "two causes")]
    return first.total("wrong") <= max_wrong and first.total("named") >= min_named and not any(must_be_zero)
