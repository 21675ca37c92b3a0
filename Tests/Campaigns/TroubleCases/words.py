"""Names members, describes cases in words, and finds statements in the words of the outlets."""

import re
import time
from collections.abc import Iterable

from .cases import Case, Fault

ENDPOINTS = {"all": "all endpoints", "one": "one endpoint", "balancer": "a balancer"}
MEMBER_FAULTS = {
    "down": "is down",
    "hang": "hangs",
    "lag": "lags",
    "old-data": "has old data",
    "other-data": "has other data",
    "new-cluster": "founded a new cluster",
    "force-new-cluster": "forced a new cluster",
    "stranger": "was replaced and has another cluster ID",
    "gone": "is gone with its machine",
    "leak": "accepts no more connections",
    "foreign-ca": "has all its certificates from another CA",
}

# The wording of the outlets. The patterns are loose, so that a new phrase for the same statement is still checked.
NAMES = r"m\d+(?:(?:,? and |,? or |, )m\d+)*"
NO_ANSWER = re.compile(r"No (endpoint answers|member answers|answer)")
NO_QUORUM = re.compile(
    r"(?i)\b(no (quorum|majority(?! agrees| has the same hash))|quorum (is|was|has been) lost|lost (its|the) quorum)\b"
)
NO_LEADER = re.compile(r"(?i)\bno leader\b")
CAN_WRITE = "Can write"
CANNOT_WRITE = "Cannot write."
QUORUM = re.compile(rf"({CAN_WRITE}|Has a quorum): ({NAMES})(?: (?:is|are) its quorum)?\.?")
# Before a statement in its sentence, these words make it a condition, a guess or one node's view.
HEDGE = re.compile(rf"(?i)\b(if|unless|whether|may|might|perhaps|seen from)\b|{NAMES} (has|sees|reaches|finds) $")
# The Overview labels each side of a partition.
WORKING_SIDE = "can write · quorum"
MINORITY_SIDE = "cannot write · no quorum"
FORCE = re.compile(r"--force-new-cluster")
WARNING = re.compile(r"(?i)\b(do not|don't|never)\b")
START = re.compile(rf"(?i)(?<![-\w])start ({NAMES}|it|them|etcd|one of them|(the|a|that|its) (\w+ )?members?)\b")
IF_DOWN = re.compile(r"(?i)\bif .* (is|are) (down|stopped)\b")
NOT_STARTED = re.compile(r"\b(has not|has never|never) (yet )?(been )?started\b")
# After such a step, a start is part of a repair.
STEPS = "Stop|Restore|Rescue|Remove|Delete|Replace|Renew"
REPAIR = re.compile(rf"\b({STEPS})\b|([.:,] |\d |^)({STEPS.lower()})\b|snapshot res|member add")
# Follows a pointer to the steps for a joining member, or their title. They stop it and move its data away first.
JOINING_STEPS = re.compile(r" anew, as Enter on its row|[^.]*Keep the unit or manifest")
DOWN = re.compile(rf"({NAMES}) (?:is|are|has been|have been) down\b")
MISSING = re.compile(rf"({NAMES}) (?:(?:is|are|has been|have been) down|ha(?:s|ve) not answered)|wait for ({NAMES})")
NEW_HISTORY = re.compile(r"another cluster answers now|was restored or replaced|cluster went back from")
FATAL_LINE = re.compile(r'\b(m\d+) logged: "')
STALLED = re.compile(r"\bstalled (\d+ times|once|twice)")
GUESS = re.compile(
    r"(?i)a defragmentation or a hung disk|a hung disk or a defragmentation|only this machine|look at (the|its) disk"
)
CHANGE_OF_MEMBERS = re.compile(r"\b[DR] in Members|\bmember remove\b")
# "Replace it in each chain" is about a certificate.
DESTROY = re.compile(
    rf"(?i)\b(?:remove|replace) ({NAMES}|(?:it|them|each)\b(?! in\b))|\bdata of ({NAMES}) are damaged"
    r"|empty data director|--force-new-cluster"
)
CONDITION = re.compile(r"(?i)\b(if|unless|otherwise)\b")
# On the page "Recover the quorum", this condition covers all steps that follow it.
PAGE_CONDITION = "Only if the others are lost"
SUBJECT = re.compile(
    rf"({NAMES}) (?:is|are|has|have|does|do|was|were)\b(?! its quorum)|(?:snapshot|address) of ({NAMES})"
)
SEE_MORE = "To see more: "
ATTACH = re.compile(r"quarterdeck attach(?: ssh://[^\s,]*[^\s,.])+")
SSH_ERROR = re.compile(r"ssh to ([^\s:]+): .{0,100}")
MEMBER_COMMAND = re.compile(r"etcdctl member (?:remove [0-9a-f]+\b|update [0-9a-f]+ --peer-urls[ =]http\S*\d)")
RESCUE = re.compile(r"quarterdeck snapshot rescue (\S+) backup\.db")
SURVIVOR = re.compile(r"Recover the quorum.*Continue with m(\d+) alone.*--force-new-cluster")
# "for at least 4 s", "since before 02:20:15" and "was the leader for 4 s" do not name the beginning.
DURATION = re.compile(r"(?<!was the leader )\bfor (\d+(?:\.\d+)?) (ms|s|min)\b")
SINCE = re.compile(r"\bsince (\d\d):(\d\d):(\d\d)")
SUPERVISOR_LINES = {"signal": re.compile(r"status=9/KILL"), "oom-kill": re.compile(r"OOM killer|oom-kill")}
UNIT_SECONDS = {"ms": 0.001, "s": 1, "min": 60}
DAY_SECONDS = 86400
QUOTED_CHARACTERS = 60


def name(member: int) -> str:
    return f"m{member}"


def names(members: Iterable[int]) -> str:
    return " ".join(name(member) for member in sorted(members)) or "none"


def describe(case: Case) -> str:
    parts = [f"{case.engine} {case.voters}" + ("+1" if case.learners else "")]
    parts += ["TLS"] if case.tls else []
    parts += ["chains"] if case.chain else []
    parts += [] if case.login == "none" else [f"as {case.login}"]
    parts += ["busy"] if case.busy else []
    parts.append(f"ssh to {names(case.nodes)} ({case.layout})" if case.nodes else ENDPOINTS[case.endpoints])
    faults = "; ".join(describe_fault(fault) for fault in case.faults)
    return f"{', '.join(parts)}: {faults or 'no fault'}"


def describe_fault(fault: Fault) -> str:
    kind = fault["kind"]
    if kind == "full":
        return "the database is full"
    if kind == "no-commit":
        return "large packets do not reach the followers"
    if kind == "links":
        return f"{fault['how']} {fault['level']} {describe_cuts(fault['cuts'])}"
    if kind == "expired":
        return f"expired {fault['port']} {fault.get('link', 'certificate')} on {names(fault['members'])}"
    if kind == "split":
        return "each node was restored without the member flags"
    if kind == "all-killed":
        return f"all members are killed for {fault['seconds']} s ({fault['how']})"
    if kind == "power-loss":
        return f"all nodes lose power for {fault['seconds']} s"
    member = name(fault["member"])
    if kind == "cut-off":
        return f"{member} is cut off from its peers ({fault['how']})"
    if kind == "damaged":
        return f"{member} panics with a damaged db file ({fault['how']})"
    if kind == "repaired":
        return f"{member} once panicked with a damaged db file ({fault['how']}), and was repaired"
    if kind == "failed-join":
        return f"{member} was added as a voter and has not joined ({fault['how']})"
    if kind == "crash-loop":
        return f"{member} crashes every {fault['period_seconds']} s"
    if kind == "unreachable":
        return f"{member} is unreachable ({fault['how']})"
    return f"{member} {MEMBER_FAULTS[kind]}"


def describe_cuts(cuts: list[list[int]]) -> str:
    parts = []
    for source, target in cuts:
        if [target, source] not in cuts:
            parts.append(f"{source}>{target}")
        elif source < target:
            parts.append(f"{source}<>{target}")
    return " ".join(parts)


def lead_in(match: re.Match[str]) -> str:
    """The part of its sentence that precedes a match."""
    return re.split(r"[.;!?] ", match.string[: match.start()])[-1][-QUOTED_CHARACTERS:]


def quote(match: re.Match[str]) -> str:
    return lead_in(match) + match[0]


def quorum_denials(text: str) -> list[str]:
    """The places that state as a fact that the cluster has no quorum."""
    if WORKING_SIDE in text:
        text = text.replace(MINORITY_SIDE, "")
    return [quote(match) for match in NO_QUORUM.finditer(text) if not HEDGE.search(lead_in(match))]


def advice_to_force(text: str) -> list[str]:
    return [quote(match) for match in FORCE.finditer(text) if not WARNING.search(lead_in(match))]


def advice_to_start(text: str) -> list[tuple[str, frozenset[int]]]:
    """Each advice to start members without a repair, and the members. Advice in general names none."""
    advice = []
    for match in START.finditer(text):
        before = text[: match.start()]
        if REPAIR.search(before) or WARNING.search(lead_in(match)) or JOINING_STEPS.match(text, match.end()):
            continue
        target = match[1]
        if target.lower() in ("it", "them"):
            subjects = re.findall(rf"({NAMES}) (?:is|are|has|have|does|do)\b(?! its quorum)", before)
            target = subjects[-1] if subjects else ""
        advice.append((quote(match), members_in(target)))
    return advice


def advice_to_destroy(text: str) -> list[tuple[str, frozenset[int]]]:
    """Each advice without a condition that gives up the data of members, and the members if the text names them."""
    advice = []
    for match in DESTROY.finditer(text):
        before = text[: match.start()]
        sentence = before.rpartition(". ")[2] + text[match.start() :].partition(". ")[0]
        if CONDITION.search(sentence) or PAGE_CONDITION in before or WARNING.search(lead_in(match)):
            continue
        subjects = ["".join(groups) for groups in SUBJECT.findall(before)]
        advice.append((quote(match), members_in(match[0]) or members_in("".join(subjects[-1:]))))
    return advice


def members_in(text: str) -> frozenset[int]:
    return frozenset(int(number) for number in re.findall(r"\bm(\d+)", text))


def members_down(text: str) -> frozenset[int]:
    """The members that the text calls down, as a fact."""
    return members_in(" ".join(match[1] for match in DOWN.finditer(text) if not HEDGE.search(lead_in(match))))


def members_missing(text: str) -> frozenset[int]:
    return members_in(" ".join(match[0] for match in MISSING.finditer(text)))


def members_quoted(text: str) -> frozenset[int]:
    """The members whose fatal line the text quotes."""
    return members_in(" ".join(FATAL_LINE.findall(text)))


def further_looks(remedy: str) -> list[str]:
    """The commands that are advised to get more evidence."""
    advice, _, command = remedy.partition(SEE_MORE)
    return ATTACH.findall(advice) + ([command.removesuffix(".")] if command else [])


def member_changes(text: str) -> list[str]:
    return MEMBER_COMMAND.findall(text)


def rescues(text: str) -> list[tuple[str, int | None]]:
    """The directory of each advised rescue, and the member that the text has named for it."""
    found = []
    for match in RESCUE.finditer(text):
        named = re.findall(r"(?:Stop|keys of) m(\d+)", text[: match.start()])
        found.append((match[1], int(named[-1]) if named else None))
    return found


def is_only_if_down(advice: str) -> bool:
    return IF_DOWN.search(advice) is not None


def denials_of_start(text: str) -> list[str]:
    return [quote(match) for match in NOT_STARTED.finditer(text) if not HEDGE.search(lead_in(match))]


def beginnings(text: str, now: float) -> list[tuple[str, float]]:
    """Each place that dates the beginning of a state, and the earliest Unix time that it can mean."""
    found = [(quote(match), now - (float(match[1]) + 1) * UNIT_SECONDS[match[2]]) for match in DURATION.finditer(text)]
    for match in SINCE.finditer(text):
        moment = time.mktime((*time.localtime(now)[:3], *map(int, match.groups()), 0, 0, -1))
        found.append((quote(match), moment - DAY_SECONDS * round((moment - now) / DAY_SECONDS)))
    return found
