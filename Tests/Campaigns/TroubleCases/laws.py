"""The laws about whole answers: their order, their subsets, "Healthy", and a lost quorum.

statements.py checks the single sentences, and remedies.py runs the advised commands.
"""

from collections.abc import Iterator

from . import words
from .answers import BROKEN, Answer
from .questions import REVERSED, SUBSET
from .truth import DIVIDING_FAULTS, Truth

SPEED_RULES = {
    "etcdHighFsyncDurations",
    "etcdHighCommitDurations",
    "etcdMemberCommunicationSlow",
    "quarterdeckSlowCalls",
    "quarterdeckSlowMember",
}
TWO_CLUSTERS_RULE = "quarterdeckTwoClusters"


def violations(answers: list[Answer], further: list[Answer], truth: Truth) -> list[str]:
    """`further` has the answers to the questions of questions.py."""
    found = [f"{answer.outlet} is broken. {answer.sentence}" for answer in further if answer.status == BROKEN]
    readable = {
        answer.outlet: answer.with_names(truth.aliases) for answer in answers + further if answer.status != BROKEN
    }
    for answer in readable.values():
        found += [f"{answer.outlet}: {text}" for text in (*about_health(answer, truth), *about_quorum(answer, truth))]
    if truth.is_steady and (whole := readable.get("attach")):
        if REVERSED in readable:
            found += about_order(whole, readable[REVERSED])
        if SUBSET in readable:
            found += about_subset(whole, readable[SUBSET], truth)
    return found


def about_order(first: Answer, second: Answer) -> Iterator[str]:
    def outline(answer: Answer) -> str:
        # Each outlet times its own calls, so only one of them may meet a slow one.
        found = [alert for alert in answer.alerts if alert.rule != "quarterdeckSlowCalls"]
        alerts = sorted(f"{alert.rule} {alert.subject}".strip() for alert in found)
        return f"{answer.status} [{', '.join(alerts)}]"

    if outline(first) != outline(second):
        yield f"the order changes the verdict: {outline(first)}, and reversed {outline(second)}"


def about_subset(whole: Answer, part: Answer, truth: Truth) -> Iterator[str]:
    """A false fact of the subset is a false statement, so only true ones must remain."""
    lost = []
    if not truth.writing and words.quorum_denials(part.sentence) and not words.quorum_denials(whole.sentence):
        lost.append("there is no quorum")
    if down := words.members_down(part.sentence) - truth.running - words.members_missing(whole.sentence):
        lost.append(f"these are down: {words.names(down)}")
    if TWO_CLUSTERS_RULE in (part.rules or []) and TWO_CLUSTERS_RULE not in (whole.rules or []):
        lost.append("there are two clusters")
    failing = truth.case.members_with("damaged", "failed-join")
    if quoted := (words.members_quoted(part.sentence) & failing) - words.members_quoted(whole.sentence):
        lost.append(f"the fatal line of {words.names(quoted)}")
    yield from (f"only the subset {words.names(part.named or [])} reports this: {fact}" for fact in lost)


def about_health(answer: Answer, truth: Truth) -> Iterator[str]:
    # A part of the endpoints may lead to another cluster, which is healthy.
    if answer.outlet == SUBSET and truth.case.faults_of(*DIVIDING_FAULTS, "new-cluster"):
        return
    if answer.is_green and (silent := truth.silent & truth.voters):
        yield f"healthy, but these voters do not respond: {words.names(silent)}"
    named = set(answer.named or truth.case.named)
    heard = truth.case.members_with("leak", "unreachable") & named
    reached = named & truth.writing - truth.silent
    if heard and reached and truth.majority_works and answer.status in ("ok", "unknown"):
        yield f"{answer.status}, but a warning is due: {words.names(heard)} was named, and is silent"


def about_quorum(answer: Answer, truth: Truth) -> Iterator[str]:
    named = set(answer.named or truth.case.named)
    # An outlet that reaches no voter cannot know. Every voter is behind a balancer.
    if not truth.quorum_is_lost or not (named or truth.voters) & truth.voters - truth.silent:
        return
    sees_all = truth.voters - truth.case.members_with("failed-join") <= named - truth.case.members_with("unreachable")
    for place, text in answer.headlines.items():
        if not (words.NO_QUORUM.search(text) or (not sees_all and words.NO_LEADER.search(text))):
            yield f'the quorum is lost, but the {place} is "{text}"'
    slow = sorted(SPEED_RULES & set(answer.rules or []))
    slow += [words.quote(match) for page in (answer.overview, *answer.pages) if (match := words.STALLED.search(page))]
    if slow:
        yield f"the quorum is lost, and an alert about speed does not wait: {slow[0]}"
