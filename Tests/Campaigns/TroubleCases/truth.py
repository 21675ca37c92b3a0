"""Collects what the campaign did and the judge found. The outlets' sentences are compared with it."""

from dataclasses import dataclass, replace

from harness.waiting import concurrently

from .cases import Case
from .cluster import Cluster
from .judge import Judgement, numbers
from .member import Member
from .observer import Observer

# These faults make several clusters, and any member may then have the data that must go.
DIVIDING_FAULTS = ("split", "force-new-cluster")
UNSOUND_DATA_FAULTS = ("damaged", "old-data", "other-data", "new-cluster", "stranger", "failed-join")


@dataclass(frozen=True)
class Truth:
    # Its `named` are the members that the operator gave to the outlet.
    case: Case
    # The voters of the cluster that the operator asks about.
    voters: frozenset[int]
    running: frozenset[int]
    # The members that do not respond to a new connection from the operator.
    silent: frozenset[int]
    # The members that report a leader.
    led: frozenset[int]
    # The voters that took a write, and whether that was a put.
    writing: frozenset[int]
    takes_puts: bool
    # The size of a majority, by each member's own list.
    needed: dict[int, int]
    # A majority of the voters stayed up without an election, and took the judge's writes.
    majority_works: bool
    # No process and no term changed while the outlets were asked.
    is_steady: bool
    # The Unix time when all faults were in effect. None if the state changes with time.
    broken_since: float | None
    # The members' names by their IDs and addresses. An outlet uses these if it cannot read the list of members.
    aliases: dict[str, str]

    @property
    def members(self) -> frozenset[int]:
        return frozenset(range(self.case.size))

    @property
    def quorum_is_lost(self) -> bool:
        return self.is_steady and not self.writing and not self.led & self.voters

    @property
    def known_to_fail(self) -> frozenset[int]:
        """The members that fail at each start, and whose node the operator has named. So their log is readable."""
        return frozenset(self.case.members_with("damaged") & set(self.case.nodes))

    @property
    def known_to_have_started(self) -> bool:
        """All members run, and a readable log shows it: each has lines about the newest member's cluster ID."""
        return bool(self.case.nodes and self.case.faults_of("stranger")) and self.running == self.members

    @property
    def sound(self) -> frozenset[int]:
        """The members that have the cluster's data, undamaged."""
        if self.case.faults_of(*DIVIDING_FAULTS):
            return frozenset()
        return self.members - self.case.members_with(*UNSOUND_DATA_FAULTS)

    def through_nodes(self, nodes: list[int]) -> "Truth":
        return replace(self, case=replace(self.case, nodes=nodes))


def find_truth(cluster: Cluster, observer: Observer, judgement: Judgement) -> Truth:
    case = cluster.case
    running = numbers([member for member in cluster.members if observer.stayed_up(member)])
    responsive = [cluster.members[number] for number in running - case.members_with("hang", "foreign-ca")]
    statuses = concurrently(lambda member: member.client.status(), responsive)
    sizes = concurrently(lambda member: count_voters(cluster, member), responsive)
    # A balancer still reaches a member that the operator does not.
    hidden = case.members_with("leak") | (case.members_with("unreachable") if case.named else set())
    has_beginning = bool(case.faults) and not case.faults_of("crash-loop") and not observer.saw_elections
    return Truth(
        case=case,
        voters=judgement.voters,
        running=running,
        silent=frozenset(range(case.size)) - numbers(responsive) - case.members_with("crash-loop") | hidden,
        led=numbers(
            [member for member, status in zip(responsive, statuses, strict=True) if status and status.leader_id]
        ),
        # The judge may have no connection left to a member with a leak, which still votes.
        writing=judgement.writing | (case.members_with("leak") if judgement.writing else set()),
        takes_puts=judgement.takes_puts,
        needed={member.number: size // 2 + 1 for member, size in zip(responsive, sizes, strict=True) if size},
        majority_works=2 * len(judgement.writing & running) > case.voters and not observer.saw_elections,
        is_steady=not observer.saw_changes,
        broken_since=cluster.broken_since if has_beginning else None,
        aliases=cluster.names | {member.endpoint: member.name for member in cluster.members},
    )


def count_voters(cluster: Cluster, member: Member) -> int:
    """0 if the member does not give its list."""
    learners = {learner.peer_url for learner in cluster.members[cluster.case.voters :]}
    return len((member.client.peer_urls() or frozenset()) - learners)
