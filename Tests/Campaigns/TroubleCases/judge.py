"""Finds out whether a cluster is healthy by using it. It runs after the outlets have answered."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from harness.waiting import concurrently, eventually

from .cluster import Cluster
from .member import Member
from .observer import Observer
from .words import name, names

# A healthy member needs milliseconds. The limit is for a loaded machine.
PATIENCE_SECONDS = 8


@dataclass(frozen=True)
class Finding:
    """Something that did not work."""

    text: str
    members: frozenset[int]
    # The claims that cover it. An outlet admits that it could not know if it names one of them as not checked.
    claims: frozenset[str]


@dataclass(frozen=True)
class Judgement:
    findings: list[Finding]
    # The voters of the cluster that the operator's endpoints lead to.
    voters: frozenset[int]
    # The members that took a write from a client which checks certificates. A full cluster still takes deletes.
    serving: frozenset[int]
    takes_puts: bool
    # The voters that took a write from any client.
    writing: frozenset[int]


@dataclass(frozen=True)
class Service:
    """The results of using one member."""

    put: bool
    verified_write: bool
    received: bool


def judge(cluster: Cluster, observer: Observer) -> Judgement:
    members = members_in_question(cluster)
    voters = [member for member in members if member in cluster.voters]
    services = dict(zip(members, concurrently(lambda member: try_service(member, voters), members)))
    writers = [voter for voter in voters if services[voter].put]
    up = [member for member in members if observer.stayed_up(member)]
    behind = [member for member in up if not services[member].received and set(writers) - {member}]
    refusing = [voter for voter in voters if voter in up and voter not in writers]
    untrusted = [voter for voter in writers if voter in up and not services[voter].verified_write]
    # One election can happen on a loaded machine.
    electing = [member for member in members if observer.elections(member) > 1]
    findings = [
        *finding("not up all the time", [member for member in members if member not in up], "service", "restart"),
        *finding("no write through", refusing, "service", "links", "room"),
        *finding("no write of a new client that checks certificates through", untrusted, "restart", "service"),
        *finding("a new write does not reach", behind, "service", "links"),
        *finding("repeated elections at", electing, "service", "links"),
        *compare_identities(up),
        *compare_data([member for member in up if member not in behind]),
    ]
    serving = [voter for voter in voters if services[voter].verified_write]
    return Judgement(findings, numbers(voters), numbers(serving), bool(writers), numbers(serving + writers))


def numbers(members: list[Member]) -> frozenset[int]:
    return frozenset(member.number for member in members)


def finding(text: str, members: list[Member], *claims: str) -> list[Finding]:
    return [Finding(f"{text}: {names(numbers(members))}", numbers(members), frozenset(claims))] if members else []


def members_in_question(cluster: Cluster) -> list[Member]:
    """The members behind the operator's endpoints, and the members that these list.

    If the only endpoint has founded its own cluster, the operator asks about that cluster, and it may be healthy.
    """
    if cluster.case.nodes:
        return members_behind_nodes(cluster)
    if cluster.case.endpoints == "all":
        return cluster.members
    entries = cluster.voters if cluster.case.endpoints == "balancer" else cluster.voters[:1]
    lists = concurrently(lambda member: member.client.peer_urls(), entries)
    listed = {url for urls in lists for url in urls or ()}
    return [member for member in cluster.members if member.peer_url in listed] or cluster.members


def members_behind_nodes(cluster: Cluster) -> list[Member]:
    """The members on the named nodes, those in their settings that run, and the members that all these list.

    Settings outlive a removal. So a member that has ended, and that no other lists, does not count.
    """
    named = [cluster.members[number] for number in cluster.case.nodes]
    entries = {*named, *(founder for member in named for founder in member.founders if founder.is_running)}
    lists = concurrently(lambda member: member.client.peer_urls(), entries)
    listed = {url for urls in lists for url in urls or ()}
    return [member for member in cluster.members if member in entries or member.peer_url in listed or not listed]


def try_service(member: Member, voters: list[Member]) -> Service:
    """Writes through a voter, and waits for the write that another voter takes at the same time."""
    client = member.client
    key = f"judge/{member.name}"
    is_voter = member in voters
    others = [f"judge/{voter.name}" for voter in voters if voter is not member]
    put = False
    received = not others

    def attempt() -> bool:
        nonlocal put, received
        put = put or (is_voter and client.put(key))
        received = received or (client.status() is not None and any(client.has(other) for other in others))
        return received and (put or not is_voter)

    eventually(attempt, PATIENCE_SECONDS)
    patience = PATIENCE_SECONDS if put else 0
    verified_write = is_voter and eventually(lambda: client.delete("absent", verify=True), patience)
    return Service(put, verified_write, received)


def minority(values: Mapping[Member, object]) -> list[Member]:
    """The members whose value differs from the most common one; all of them in a tie. None does not count."""
    known = {member: value for member, value in values.items() if value is not None}
    ranking = Counter(known.values()).most_common(2)
    is_tie = len(ranking) == 2 and ranking[0][1] == ranking[1][1]
    return [member for member, value in known.items() if is_tie or value != ranking[0][0]]


def cluster_ids(members: list[Member]) -> dict[Member, int]:
    statuses = concurrently(lambda member: member.client.status(), members)
    return {member: status.cluster_id for member, status in zip(members, statuses) if status}


def compare_identities(members: list[Member]) -> list[Finding]:
    ids = cluster_ids(members)
    lists = concurrently(lambda member: member.client.peer_urls(), ids)
    strangers = finding("another cluster ID", minority(ids), "identity")
    return strangers or finding("another member list", minority(dict(zip(ids, lists))), "identity")


def compare_data(members: list[Member]) -> list[Finding]:
    """Compares all keys, values and revisions within one cluster. Writes that are still under way get time."""
    ids = cluster_ids(members)
    strangers = minority(ids)
    members = [member for member in ids if member not in strangers]
    differing: list[Member] = []
    revisions: dict[int, int] = {}

    def are_equal() -> bool:
        copies = dict(zip(members, concurrently(lambda member: member.client.contents(), members)))
        differing[:] = minority(copies)
        revisions.update({member.number: copy.revision for member, copy in copies.items() if copy})
        return not differing

    if eventually(are_equal, PATIENCE_SECONDS):
        return []
    statuses = concurrently(lambda member: member.client.status(), members)
    # At different indices, a member may only be behind.
    claims = ["data"] if len({status.applied_index for status in statuses if status}) == 1 else ["data", "service"]
    detail = ", ".join(f"{name(number)} at {revision}" for number, revision in revisions.items())
    return finding(f"other data (revisions: {detail})", differing, *claims)
