"""Names members and describes cases in words."""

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
}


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
    parts.append(ENDPOINTS[case.endpoints])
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
    member = name(fault["member"])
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
