"""Generates the case of a seed. The Swift tests read the same cases through `trouble --list`."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar

Fault = dict[str, Any]
Item = TypeVar("Item")

# The number of tickets that each kind has in the draw. Links have the most variants.
WEIGHTS = {
    "links": 7,
    "down": 2,
    "hang": 2,
    "crash-loop": 2,
    "lag": 3,
    "old-data": 2,
    "other-data": 2,
    "new-cluster": 2,
    "force-new-cluster": 2,
    "expired": 6,
    "unreachable": 4,
    "full": 1,
}
# A member can have only one of these faults.
MEMBER_FAULTS = {"down", "hang", "crash-loop", "lag", "old-data", "other-data", "new-cluster", "force-new-cluster"}
REPEATABLE = {"down", "hang", "unreachable"}
# --force-new-cluster ends the other members, so most other faults would have no effect.
COMPATIBLE_WITH_FORCE = {"force-new-cluster", "unreachable", "full"}
# These faults of etcd replace those that a seed has drawn; see incidents.py.
INCIDENTS = ["split", "cut-off", "damaged", "stranger", "gone"]
INCIDENT_PERCENT = 25
# Of the cases of etcd that have TLS or an incident.
SSH_PERCENT = 75
# Separates the numbers of `add_arrival` from the others.
ARRIVAL_STREAM = 118 << 32
# From this seed on, the seeds take these incidents of etcd in turn. Lower seeds keep their cases for recorded tests.
FIRST_ON_CALL_SEED = 10001
ON_CALL_INCIDENTS = ["leak", "failed-join", "foreign-ca", "repaired"]


@dataclass(frozen=True)
class Case:
    """A cluster and its faults. Members are numbered from 0, learners last. Member 0 leads when the faults begin."""

    seed: int
    engine: str
    voters: int
    learners: int
    tls: bool
    busy: bool
    endpoints: str
    faults: list[Fault]
    # The operator's user, who has a password: "root", "plain" (who may read one prefix), or "none".
    login: str = "none"
    # An intermediate signs the members' certificates.
    chain: bool = False
    # The nodes that the operator names with ssh://, in place of endpoints.
    nodes: list[int] = field(default_factory=list)
    # How the nodes run etcd: "kubeadm" or "unit". With "none", the operator gives endpoints; see `node_layout`.
    layout: str = "none"

    @property
    def size(self) -> int:
        return self.voters + self.learners

    def faults_of(self, *kinds: str) -> list[Fault]:
        return [fault for fault in self.faults if fault["kind"] in kinds]

    def members_with(self, *kinds: str) -> set[int]:
        return {fault["member"] for fault in self.faults_of(*kinds)}

    @property
    def node_layout(self) -> str:
        """Advice may name any node, so etcd always has nodes. Our engine has only a network for each member."""
        return "kubeadm" if self.engine == "etcd" and self.layout == "none" else self.layout

    @property
    def named(self) -> list[int]:
        """The members whose nodes or own addresses the operator gives."""
        joined = [member for member in range(self.size) if member not in self.members_with("failed-join")]
        return self.nodes or {"all": joined, "one": [0], "balancer": []}[self.endpoints]

    @property
    def cluster_is_intact(self) -> bool:
        """True if every fault is between the operator and the cluster."""
        return self.faults == self.faults_of("unreachable")


class Random:
    """SplitMix64. Python's own generator does not promise the same choices in every version."""

    MASK = (1 << 64) - 1

    def __init__(self, seed: int) -> None:
        self.state = seed & self.MASK

    def below(self, limit: int) -> int:
        self.state = (self.state + 0x9E3779B97F4A7C15) & self.MASK
        value = self.state
        value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9 & self.MASK
        value = (value ^ value >> 27) * 0x94D049BB133111EB & self.MASK
        return (value ^ value >> 31) % limit

    def chance(self, percent: int) -> bool:
        return self.below(100) < percent

    def pick(self, items: Sequence[Item]) -> Item:
        return items[self.below(len(items))]


def generate(seed: int) -> Case:
    if seed >= FIRST_ON_CALL_SEED:
        return generate_on_call(seed)
    random = Random(seed)
    case = Case(
        seed=seed,
        engine=random.pick(["etcd", "etcd", "etcd", "quarterdeck", "quarterdeck"]),
        voters=random.pick([1, 3, 3, 3, 3, 3, 5, 5]),
        learners=int(random.chance(25)),
        tls=random.chance(50),
        busy=random.chance(50),
        endpoints=random.pick(["all", "all", "all", "one", "balancer"]),
        faults=[],
    )
    count = random.pick([0, 1, 1, 1, 2] if case.size == 1 else [0, 0, 1, 1, 1, 1, 1, 2, 2, 2])
    tickets = [kind for kind, weight in WEIGHTS.items() for _ in range(weight)]
    while len(case.faults) < count:
        kind = random.pick(tickets)
        if not is_possible(kind, case):
            continue
        fault = draw_fault(kind, case, random)
        if all(are_compatible(fault, other, case.engine) for other in case.faults):
            case.faults.append(fault)
    return add_arrival(add_access(case, Random(~seed)), Random(ARRIVAL_STREAM + seed))


def generate_on_call(seed: int) -> Case:
    random = Random(seed)
    kind = ON_CALL_INCIDENTS[(seed - FIRST_ON_CALL_SEED) % len(ON_CALL_INCIDENTS)]
    voters = random.pick([2, 4] if kind == "failed-join" else [3, 3, 3, 5])
    faults = draw_on_call_faults(kind, voters, random)
    layout = random.pick(["kubeadm", "kubeadm", "unit"])
    case = Case(seed, "etcd", voters, 0, True, random.chance(50), "all", faults, layout=layout)
    # The node of a member that was never started does not have settings of etcd.
    nodes = case.named if faults[0].get("how") == "never-started" else list(range(voters))
    arrival = random.pick(["all nodes", "all nodes", "one node", "all endpoints", "one endpoint"])
    if arrival == "all nodes":
        return replace(case, nodes=nodes)
    if arrival == "one node":
        troubled = faults[0]["member"]
        prefers_troubled = kind != "failed-join" and random.chance(50)
        return replace(case, nodes=[troubled if prefers_troubled else random.pick(case.named)])
    return replace(case, endpoints="all" if arrival == "all endpoints" else "one")


def draw_on_call_faults(kind: str, voters: int, random: Random) -> list[Fault]:
    if kind == "failed-join":
        # The last voter is the new one. Three founders keep their quorum until one of them dies.
        join = {"kind": kind, "member": voters - 1, "how": random.pick(["never-started", "certificate"])}
        return [join, {"kind": "down", "member": random.below(voters - 1)}] if voters > 2 else [join]
    member = random.below(voters)
    if kind == "repaired":
        repair = {"kind": kind, "member": member, "how": random.pick(["meta", "pages"])}
        return [repair, {"kind": random.pick(["hang", "down"]), "member": member}]
    return [{"kind": kind, "member": member}]


def add_access(case: Case, random: Random) -> Case:
    """Draws from its own numbers, so that a seed keeps the cluster and the faults that recorded cases have."""
    case = replace(case, login=random.pick(["none", "none", "root", "plain"]), chain=case.tls and random.chance(50))
    for fault in case.faults_of("expired"):
        if case.chain and random.chance(50):
            fault["link"] = "intermediate"
    # Our engine sends heartbeats behind its entries, so it would elect another leader.
    if not case.faults and case.engine == "etcd" and case.voters > 1 and random.chance(30):
        case.faults.append({"kind": "no-commit"})
    return case


def add_arrival(case: Case, random: Random) -> Case:
    """Gives some cases of etcd an incident, and lets the operator of many come through ssh."""
    if case.engine != "etcd":
        return case
    if random.chance(INCIDENT_PERCENT):
        case = with_incident(case, random)
    # A firewall between the operator and a member would not affect a tunnel.
    if not case.tls or case.faults_of("unreachable") or not random.chance(SSH_PERCENT):
        return case
    return replace(case, endpoints="all", nodes=draw_nodes(case, random), layout=random.pick(["kubeadm", "unit"]))


def with_incident(case: Case, random: Random) -> Case:
    kind = random.pick(INCIDENTS) if case.voters > 1 else "damaged"
    fault: Fault = {"kind": kind}
    if kind == "stranger":
        # The leader replaces the member.
        fault["member"] = 1 + random.below(case.voters - 1)
    elif kind != "split":
        fault["member"] = random.below(case.voters)
    if kind == "cut-off":
        fault["how"] = random.pick(["drop", "reset"])
    if kind == "damaged":
        fault["how"] = random.pick(["meta", "pages", "empty"])
    return replace(case, learners=0, tls=True, endpoints="all", login="none", faults=[fault])


def draw_nodes(case: Case, random: Random) -> list[int]:
    """An operator who names one node often takes the one in trouble, unless it is gone."""
    present = [member for member in range(case.voters) if member not in case.members_with("gone")]
    if random.chance(40):
        return list(range(case.voters))
    troubled = [fault["member"] for fault in case.faults if fault.get("member") in present]
    prefers_troubled = bool(case.faults_of("cut-off")) or random.chance(50)
    return [random.pick(troubled if troubled and prefers_troubled else present)]


def generate_outage(seed: int) -> Case:
    """All members are killed, and all nodes lose power. Two episodes with other faults follow; see outage.py."""
    random = Random(seed)
    killed = {"kind": "all-killed", "seconds": 5 + random.below(4), "how": random.pick(["signal", "oom-kill"])}
    faults = [killed, {"kind": "power-loss", "seconds": 5 + random.below(4)}]
    for episode in (0, 1):
        first = random.below(3)
        for member in [first, (first + 1 + random.below(2)) % 3][: 1 + random.below(2)]:
            kind, how = random.pick(["down", "hang", "cut-off"]), random.pick(["drop", "reset"])
            timing = {"episode": episode, "after_seconds": random.pick([0, 3])}
            faults.append({"kind": kind, "member": member, "how": how, **timing})
    return Case(seed, "etcd", 3, 0, tls=True, busy=True, endpoints="all", faults=faults, nodes=[0, 1, 2], layout="unit")


def is_possible(kind: str, case: Case) -> bool:
    if kind in ("links", "lag"):
        return case.size > 1
    if kind in ("old-data", "other-data", "new-cluster", "force-new-cluster"):
        return case.voters > 1
    return case.tls or kind != "expired"


def are_compatible(first: Fault, second: Fault, engine: str) -> bool:
    kinds = {first["kind"], second["kind"]}
    same_member = first.get("member") == second.get("member")
    if len(kinds) == 1:
        return kinds <= REPEATABLE and not same_member
    if "force-new-cluster" in kinds:
        return kinds <= COMPATIBLE_WITH_FORCE
    if engine == "quarterdeck" and "lag" in kinds and kinds & {"old-data", "other-data"}:
        # Our engine stops a member whose data differ. Then there may be no quorum for the writes that make the lag.
        return False
    return not (kinds <= MEMBER_FAULTS and same_member)


def draw_fault(kind: str, case: Case, random: Random) -> Fault:
    if kind == "full":
        return {"kind": kind}
    if kind == "links":
        how = random.pick(["drop", "reset"])
        level = random.pick(["packets", "connections"])
        return {"kind": kind, "how": how, "level": level, "cuts": draw_cuts(case.size, random)}
    if kind == "expired":
        port = random.pick(["peer", "peer", "client"])
        everyone = list(range(case.size))
        some = [member for member in everyone if random.chance(50)]
        one = [random.below(case.size)]
        return {"kind": kind, "port": port, "members": random.pick([everyone, one, some or one])}
    if kind == "lag":
        # The leader cannot be behind.
        return {"kind": kind, "member": 1 + random.below(case.size - 1)}
    if kind in ("old-data", "other-data", "force-new-cluster"):
        # A restore creates only voters, and a learner cannot lead a cluster of its own data.
        return {"kind": kind, "member": random.below(case.voters)}
    fault: Fault = {"kind": kind, "member": random.below(case.size)}
    if kind == "crash-loop":
        fault["period_seconds"] = 4 + random.below(5)
    if kind == "unreachable":
        fault["how"] = random.pick(["drop", "reset"])
    return fault


def draw_cuts(size: int, random: Random) -> list[list[int]]:
    """Returns a matrix that is not empty. The well-known shapes are more likely than they would be by chance."""
    pairs = [(source, target) for source in range(size) for target in range(size) if source != target]
    chosen = random.pick(pairs)
    member = chosen[0]
    side = {other for other in range(size) if random.chance(50)}
    shapes = [
        [chosen],
        [chosen, (chosen[1], chosen[0])],
        [pair for pair in pairs if member in pair],
        [pair for pair in pairs if pair[0] == member],
        [pair for pair in pairs if pair[1] == member],
        [pair for pair in pairs if member not in pair],
        [pair for pair in pairs if 0 not in pair],
        [pair for pair in pairs if (pair[0] in side) != (pair[1] in side)],
        [pair for pair in pairs if random.chance(20)],
        [pair for pair in pairs if random.chance(45)],
    ]
    return [list(pair) for pair in sorted(random.pick(shapes) or [chosen])]
