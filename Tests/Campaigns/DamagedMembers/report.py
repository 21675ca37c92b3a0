"""Prints the score as Markdown tables."""

from collections import Counter
from statistics import mean

from .damage import KINDS
from .scoring import Fault, Result

ENOUGH_KEYS = 0.99
TORN_TARGET = 0.95


def print_faults(result: Result) -> None:
    case = result.case
    for fault, details in result.faults.items():
        print(
            f"seed {case.seed} ({case.engine}, {case.past}, {case.kind}): {fault.value}. {details[:1500]}", flush=True
        )


def percent(shares: list[float]) -> str:
    """Rounds down, so 100 means every key."""
    return f"{int(mean(shares) * 1000) / 10:g} %" if shares else "-"


def print_row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|")


def print_kinds(results: list[Result]) -> None:
    verdicts = ("complete", "partial", "nothing")
    print_row("damage", "cases", *verdicts, "faults", "keys, our node", "keys, etcd", "keys with etcdutl")
    print("|---|" + "--:|" * 8)
    for kind in KINDS:
        if group := [result for result in results if result.case.kind == kind.name]:
            counts = Counter(result.verdict for result in group)
            ours = [result.share for result in group if result.case.etcdutl_share is None]
            etcds = [result for result in group if result.case.etcdutl_share is not None]
            shares = (ours, [result.share for result in etcds], [result.case.etcdutl_share for result in etcds])
            faults = sum(bool(result.faults) for result in group)
            print_row(kind.name, len(group), *(counts[name] for name in verdicts), faults, *map(percent, shares))


def print_summary(results: list[Result]) -> bool:
    """Returns whether the results meet the targets."""
    print()
    print_kinds(results)
    torn_kinds = {kind.name for kind in KINDS if kind.is_torn_commit}
    torn = [result for result in results if result.case.kind in torn_kinds]
    saved = sum(result.share >= ENOUGH_KEYS for result in torn)
    print(f"\n| in {len(results)} cases | |\n|---|--:|")
    for fault in Fault:
        print_row(fault.value, sum(fault in result.faults for result in results))
    print_row("torn last commits that give back 99 % of the keys", f"{saved} of {len(torn)}")
    print_row('"complete", with damage inside a value', sum(result.misses_value_damage for result in results))
    print_row('"partial", though nothing is missing', sum(result.is_needlessly_partial for result in results))
    if short := [f"{result.case.seed} ({percent([result.share])})" for result in torn if result.share < ENOUGH_KEYS]:
        print("\ntorn last commits below 99 %:", ", ".join(short))
    return saved >= TORN_TARGET * len(torn) and not any(result.faults for result in results)
