"""Checks the outlets' sentences against what the campaign did and the judge found. words.py has their wording."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain

from . import words
from .answers import Answer
from .cluster import Cluster
from .judge import Judgement
from .observer import Observer

# Each is a quote, and the fact that contradicts it.
Contradictions = Iterator[tuple[str, str]]

# A fault's first sign may come this late: etcd notices a dropped stream after 5 s, and an election takes 2 s.
NOTICE_SECONDS = 7


@dataclass(frozen=True)
class Truth:
    members: frozenset[int]
    # A majority of the voters stayed up without an election, and took the judge's writes.
    majority_works: bool
    running: frozenset[int]
    # The members that fail at each start, and whose node the operator has named. So their log is readable.
    known_to_fail: frozenset[int]
    # All members run, and a readable log shows it: each has lines about the newest member's cluster ID.
    known_to_have_started: bool
    # The Unix time when all faults were in effect. None if the state changes with time.
    broken_since: float | None


def find_truth(cluster: Cluster, observer: Observer, judgement: Judgement) -> Truth:
    case = cluster.case
    running = frozenset(member.number for member in cluster.members if observer.stayed_up(member))
    is_steady = bool(case.faults) and not case.faults_of("crash-loop") and not observer.saw_elections
    return Truth(
        members=frozenset(range(case.size)),
        majority_works=2 * len(judgement.writing & running) > case.voters and not observer.saw_elections,
        running=running,
        known_to_fail=frozenset(case.members_with("damaged") & set(case.nodes)),
        known_to_have_started=bool(case.nodes and case.faults_of("stranger")) and len(running) == case.size,
        broken_since=cluster.broken_since if is_steady else None,
    )


def false_statements(answer: Answer, truth: Truth) -> list[str]:
    """Quotes the first statement that contradicts each fact."""
    quotes: dict[str, str] = {}
    for text in (answer.sentence, *answer.pages):
        for quote, fact in chain(about_quorum(text, truth), about_starts(text, truth), about_time(text, answer, truth)):
            quotes.setdefault(fact, quote)
    return [f'{answer.outlet}: "{quote}", but {fact}' for fact, quote in quotes.items()]


def about_quorum(text: str, truth: Truth) -> Contradictions:
    if truth.majority_works:
        yield from ((quote, "a majority works") for quote in words.quorum_denials(text))
        yield from ((quote, "that would split a working cluster") for quote in words.advice_to_force(text))


def about_starts(text: str, truth: Truth) -> Contradictions:
    if truth.known_to_have_started:
        yield from ((quote, "it runs with another cluster ID") for quote in words.denials_of_start(text))
    for quote, named in words.advice_to_start(text):
        # Advice without names is right if one member needs it.
        if not named and truth.members - truth.running - truth.known_to_fail:
            continue
        members = named or truth.members
        running = members & truth.running
        if running and not words.is_only_if_down(quote):
            yield quote, f"these run: {words.names(running)}"
        if failing := members & truth.known_to_fail:
            yield quote, f"the log of {words.names(failing)} shows that a start fails"


def about_time(text: str, answer: Answer, truth: Truth) -> Contradictions:
    if truth.broken_since is None:
        return
    for quote, beginning in words.beginnings(text, answer.time):
        if beginning > truth.broken_since + NOTICE_SECONDS:
            yield quote, f"the fault was {answer.time - truth.broken_since:.0f} s old"
