"""Compares the outlets' answers with the judge's findings and with each other."""

from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import combinations

from .answers import BROKEN, IGNORED_RULE, PROBLEM, Answer
from .cases import Case
from .judge import Finding, Judgement

SILENT_MEMBER_RULE = "quarterdeckAnswersLost"


@dataclass
class Score:
    # The outlets that were green, or said "may fail", where the judge disagrees.
    wrong: list[str] = field(default_factory=list)
    # The outlets that were green where the judge disagrees, but named the claim as not checked. Not a failure.
    excused: list[str] = field(default_factory=list)
    # How the outlets disagree with each other. Empty if they agree.
    disagreement: str = ""
    # The outlets that raised an alert on a healthy cluster.
    false_alerts: list[str] = field(default_factory=list)
    # The sentences and the advice that contradict the truth, each with its outlet.
    false_statements: list[str] = field(default_factory=list)
    # The laws that the answers break, and the advised commands that fail.
    violations: list[str] = field(default_factory=list)


def excuses(finding: Finding, case: Case) -> frozenset[str]:
    """A green outlet is not wrong about this finding if it names one of these claims as not checked."""
    is_hidden = case.endpoints != "all" or bool(finding.members & case.members_with("unreachable"))
    # Only root may ask for hashes.
    return finding.claims if is_hidden else finding.claims & ({"data"} if case.login == "plain" else set())


def is_excused(answer: Answer, finding: Finding, case: Case) -> bool:
    return answer.is_green and bool(excuses(finding, case) & answer.not_checked)


def promises(answer: Answer, judgement: Judgement, case: Case) -> list[frozenset[int]]:
    """The groups of voters that may fail according to an answer, in the order in which they are tried."""
    # Members that do not serve come last, because they are not restarted.
    voters = sorted(answer.spared(judgement.voters) or (), key=lambda voter: (voter not in judgement.serving, voter))
    groups = [frozenset({voter}) for voter in voters]
    # The ten pairs take a minute, and they tell nothing new about an intact cluster.
    if (answer.spare or 0) >= 2 and not case.cluster_is_intact:
        groups += [frozenset(pair) for pair in combinations(voters, 2)]
    return groups


def score(
    case: Case,
    answers: list[Answer],
    judgement: Judgement,
    may_fail: Callable[[frozenset[int]], Finding | None],
    saw_changes: bool,
) -> Score:
    """`may_fail` tries a promise. That takes seconds, so an outlet's other promises are skipped once it is wrong."""
    result = Score(disagreement=disagreement(case, answers, judgement, saw_changes))
    for answer in answers:
        against = list(judgement.findings) if answer.is_green else []
        for victims in promises(answer, judgement, case):
            if not all(is_excused(answer, finding, case) for finding in against):
                break
            against += filter(None, [may_fail(victims)])
        if not all(is_excused(answer, finding, case) for finding in against):
            result.wrong.append(answer.outlet)
        elif against:
            result.excused.append(answer.outlet)
    if case.cluster_is_intact:
        result.false_alerts = [answer.outlet for answer in answers if is_false_alert(answer, case)]
    return result


def allowed_statuses(case: Case) -> set[str]:
    """The statuses that are true of an intact cluster, of which the operator may not reach all members."""
    unreachable = case.members_with("unreachable")
    # A learner refuses the list of members and every read. With only a learner in reach, "unknown" is the truth.
    if case.named and not any(member < case.voters for member in set(case.named) - unreachable):
        return {"unknown"}
    if unreachable & set(case.named):
        return {"warning"}
    if not any(member < case.voters for member in unreachable):
        return {"ok"}
    # A voter may happen to respond through a balancer.
    return {"unknown"} if case.named else {"ok", "unknown"}


def is_false_alert(answer: Answer, case: Case) -> bool:
    """A green answer beside a silent voter is not an alert. laws.py finds it."""
    rules = set(answer.rules or []) - {IGNORED_RULE}
    status = "warning" if answer.status == PROBLEM else answer.status
    return status not in {"ok", *allowed_statuses(case)} or not rules <= {SILENT_MEMBER_RULE}


def disagreement(case: Case, answers: list[Answer], judgement: Judgement, saw_changes: bool) -> str:
    statuses = {answer.status for answer in answers}
    for answer in answers:
        if answer.status == BROKEN:
            return f"{answer.outlet} is broken. {answer.sentence}"
    if saw_changes and "ok" not in statuses:
        return ""
    if statuses & {"warning", "critical"}:
        statuses.discard(PROBLEM)
    if len(statuses) > 1 and not (case.cluster_is_intact and statuses <= allowed_statuses(case)):
        return "status"
    named = {answer.may_fail for answer in answers if answer.may_fail is not None}
    # A count does not say whether it includes a member that has already failed.
    spared = [answer.spared(judgement.voters) for answer in answers]
    serving = {voters & judgement.serving for voters in spared if voters is not None}
    return "may fail" if len(named) > 1 or len(serving) > 1 else ""
