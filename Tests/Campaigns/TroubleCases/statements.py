"""Checks the outlets' sentences against what the campaign did and the judge found. words.py has their wording."""

from collections.abc import Iterator
from itertools import chain

from . import words
from .answers import Answer
from .truth import Truth

# Each is a quote, and the fact that contradicts it.
Contradictions = Iterator[tuple[str, str]]

# A fault's first sign may come this late: etcd notices a dropped stream after 5 s, and an election takes 2 s.
NOTICE_SECONDS = 7


def false_statements(answer: Answer, truth: Truth) -> list[str]:
    """Quotes the first statement that contradicts each fact."""
    quotes: dict[str, str] = {}
    answer = answer.with_names(truth.aliases)
    if answer.named and truth.case.nodes:
        truth = truth.through_nodes(answer.named)
    checks = (about_quorum, about_writes, about_processes, about_starts, about_guesses, about_history)
    for text in (answer.sentence, answer.overview, *answer.pages):
        # In the Overview, another panel may come between "it" and its member. Members has the same advice.
        data = () if text == answer.overview else about_data(text, truth)
        for quote, fact in chain(*(check(text, truth) for check in checks), data, about_time(text, answer, truth)):
            quotes.setdefault(fact, quote)
    return [f'{answer.outlet}: "{quote}", but {fact}' for fact, quote in quotes.items()]


def about_quorum(text: str, truth: Truth) -> Contradictions:
    if truth.majority_works:
        yield from ((quote, "a majority works") for quote in words.quorum_denials(text))
        yield from ((quote, "that would split a working cluster") for quote in words.advice_to_force(text))
    if truth.quorum_is_lost:
        yield from ((words.quote(match), "that needs a quorum") for match in words.CHANGE_OF_MEMBERS.finditer(text))


def about_writes(text: str, truth: Truth) -> Contradictions:
    if not truth.is_steady:
        return
    if words.CANNOT_WRITE in text and truth.majority_works and truth.takes_puts:
        yield words.CANNOT_WRITE, "a majority takes writes"
    for match in words.QUORUM.finditer(text):
        named = words.members_in(match[2])
        if match[1] == words.CAN_WRITE and not truth.takes_puts:
            yield match[0], "no put succeeds"
        if outside := named - (truth.writing or truth.led & truth.voters):
            yield match[0], f"these are not in a quorum: {words.names(outside)}"
        if len(named) < min((truth.needed[member] for member in named if member in truth.needed), default=0):
            yield match[0], "these are not a majority"


def about_data(text: str, truth: Truth) -> Contradictions:
    for quote, named in words.advice_to_destroy(text):
        # Advice without names is right if one member needs it.
        if (named or truth.members) <= truth.sound:
            yield quote, f"the data of {words.names(named) if named else 'all members'} are sound"


def about_guesses(text: str, truth: Truth) -> Contradictions:
    yield from ((words.quote(match), f'"{match[0].lower()}" is a guess') for match in words.GUESS.finditer(text))


def about_history(text: str, truth: Truth) -> Contradictions:
    # A new connection through a balancer may really reach another cluster.
    if truth.is_steady and truth.case.endpoints != "balancer":
        yield from ((words.quote(match), "no cluster has changed") for match in words.NEW_HISTORY.finditer(text))


def about_processes(text: str, truth: Truth) -> Contradictions:
    if alive := words.members_down(text) & (truth.running - truth.case.members_with("hang")):
        yield "is down", f"the process of {words.names(alive)} runs"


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
