"""Generates the plan of a night from its seed."""

from dataclasses import dataclass, field, replace

from ..cases import Random

EPISODES = 5
# The number of tickets that each kind of episode has in the draw.
WEIGHTS = {
    "kill": 3,
    "pause": 2,
    "host-offline": 2,
    "starve": 4,
    "slow-disk": 4,
    "link-cut": 3,
    "slow-network": 2,
    "quota": 3,
    "disk-full": 2,
    "defragmentation": 2,
    "rolling-restart": 2,
    "move-leader": 1,
    "snapshots": 2,
    "large-ranges": 2,
    "large-values": 2,
    "lease-storm": 2,
    "watch-flood": 2,
    "recorder": 1,
    "crash-in-gap": 2,
    "pair": 4,
}
# Reports have no cause for these kinds. A secured night ends with one of them.
STRANGERS = [
    "expired-peers", "absent-member", "login-storm", "sorted-transactions", "large-packets", "changed-password",
]
KINDS = [*WEIGHTS, *STRANGERS, "noise"]
QUIET_KINDS = ["noise", "noise", "recorder"]
LOADS = ["large-ranges", "large-values", "lease-storm", "watch-flood"]
# These kinds make the database large, and harm clients only under a tight CPU limit.
HEAVY = {*LOADS, "defragmentation"}
# These kinds would exceed the small quota of a night with the kind "quota".
NEED_SPACE = {*HEAVY, "snapshots", "disk-full", "sorted-transactions"}
PAIRABLE = ["kill", "kill", "pause", "link-cut", "link-cut", "slow-disk", "starve", "host-offline", "slow-network"]
NOISES = ["compaction", "small-defragmentation", "few-fsyncs", "reads", "writes", "few-leases", "save", "unreachable"]
VARIANTS = {
    "starve": ["signals", "cgroup"],
    "slow-disk": ["one", "one", "one", "all"],
    "link-cut": ["drop", "drop", "reset", "reset", "drop-one"],
    "snapshots": ["kill", "pause", "link-cut"],
    "rolling-restart": ["move-leader", "signal-only"],
    "lease-storm": ["revoke"],
    "expired-peers": ["leaf", "intermediate"],
    "recorder": ["kill", "terminate", "pause", "offline"],
    "crash-in-gap": ["kill", "terminate", "pause", "offline"],
}
PREFIXES = ["/inventory/", "/registry/pods/", "/billing/", "/sessions/", "/catalog/", "/jobs/", "/fleet/", "/mesh/"]


@dataclass(frozen=True)
class Step:
    """One fault, load or noise."""

    kind: str
    variant: str
    on_leader: bool
    # The position of the target among the followers, modulo their number.
    follower: int
    seconds: float
    # 0 is the mildest form of the kind and 100 the hardest.
    strength: int
    # The wait before the step. For noise it counts from the episode's start, and may be negative.
    delay_seconds: float = 0
    prefix: str = ""

    def scaled(self, mildest: float, hardest: float) -> float:
        return mildest + (hardest - mildest) * self.strength / 100


@dataclass(frozen=True)
class Episode:
    kind: str
    steps: list[Step]
    noise: list[Step] = field(default_factory=list)


@dataclass(frozen=True)
class Plan:
    seed: int
    engine: str
    # The index of the etcd to use, modulo the number of those available.
    etcd: int
    size: int
    has_logs: bool
    is_quiet: bool
    # Each member's limit, in percent of a core. 0 is no limit.
    cpu_percent: int
    episodes: list[Episode]
    # The recorder's login: "certificate", or the password of "root" or of a "plain" user. Empty: no TLS and no users.
    login: str = ""
    # The number of certificates between each leaf and the authority.
    intermediates: int = 0

    def steps_of(self, *kinds: str) -> list[Step]:
        return [step for episode in self.episodes for step in episode.steps if step.kind in kinds]


def generate(seed: int, only: list[str] | None = None) -> Plan:
    random = Random(seed ^ 0x6E69676874 << 20)
    is_quiet = set(only) <= set(QUIET_KINDS) if only else seed % 6 == 0
    tickets = [kind for kind, weight in WEIGHTS.items() for _ in range(weight)]
    kinds = draw_kinds(only or (QUIET_KINDS if is_quiet else tickets), random)
    # A new leader renews all leases on etcd. So only the first episode can have an expiry that is planned in advance.
    if "lease-storm" in kinds and random.chance(50):
        kinds.sort(key=lambda kind: kind != "lease-storm")
    is_heavy = bool(HEAVY.intersection(kinds))
    noises = [noise for noise in NOISES if not (is_heavy and noise in ("small-defragmentation", "save"))]
    first_prefix = random.below(len(PREFIXES))
    episodes = []
    for number, kind in enumerate(kinds):
        prefix = PREFIXES[(first_prefix + number) % len(PREFIXES)]
        episodes.append(draw_episode(kind, number, prefix, noises, random))
    etcd = random.below(2)
    size = random.pick([3, 3, 3, 3, 3, 5])
    # A leader of more members needs more time at rest. With 8% of a core, five members harmed clients in the calm.
    tight_limits = [2 * size + spare for spare in (4, 5, 6)]
    plan = Plan(
        seed=seed,
        # Each six seeds have three of either engine, and the quiet nights alternate.
        engine=["quarterdeck", "etcd"][(seed + seed // 6) % 2],
        etcd=etcd,
        size=size,
        has_logs=random.chance(75),
        is_quiet=is_quiet,
        cpu_percent=random.pick(tight_limits if is_heavy else [0, 0, 30, 50]),
        episodes=episodes,
    )
    return secure(plan, only)


def secure(plan: Plan, only: list[str] | None) -> Plan:
    """Gives some nights TLS and users. It has its own numbers, so the other draws of a seed do not depend on it."""
    random = Random(plan.seed ^ 0x6C6F67696E << 20)
    episodes = list(plan.episodes)
    kinds = {episode.kind for episode in episodes}
    # Under a tight CPU limit, a single login harms clients.
    if not kinds.intersection(STRANGERS) and (kinds & HEAVY or not random.chance(60)):
        return plan
    if not only and not plan.is_quiet:
        kind = random.pick([kind for kind in STRANGERS if are_compatible({kind, *kinds})])
        episodes.append(Episode(kind, [draw_step(kind, random, prefix="/ledger/")]))
        kinds.add(kind)
    logins = ["root", "plain"] + ([] if "changed-password" in kinds else ["certificate"])
    return replace(plan, episodes=episodes, login=random.pick(logins), intermediates=random.below(3))


def draw_kinds(tickets: list[str], random: Random) -> list[str]:
    kinds: list[str] = []
    while len(kinds) < EPISODES:
        possible = [kind for kind in tickets if are_compatible({kind, *kinds})]
        fresh = [kind for kind in possible if kind not in kinds]
        kinds.append(random.pick(fresh or possible))
    return kinds


def are_compatible(kinds: set[str]) -> bool:
    return not ("quota" in kinds and kinds & NEED_SPACE)


def draw_episode(kind: str, number: int, prefix: str, noises: list[str], random: Random) -> Episode:
    if kind == "noise":
        steps = []
    elif kind == "pair":
        first = draw_step(random.pick(PAIRABLE), random)
        second = random.pick([other for other in PAIRABLE if other != first.kind])
        steps = [first, draw_step(second, random, delay_seconds=random.below(101) / 10)]
    else:
        expires = kind == "lease-storm" and number == 0
        steps = [draw_step(kind, random, prefix=prefix, variant="expire" if expires else "")]
    count = random.pick([1, 2, 3] if kind == "noise" else [0, 0, 1, 1])
    noise = [draw_step(random.pick(noises), random, delay_seconds=random.below(81) / 10 - 4) for _ in range(count)]
    return Episode(kind, steps, noise)


def draw_step(kind: str, random: Random, delay_seconds: float = 0, prefix: str = "", variant: str = "") -> Step:
    shortest, longest = {"kill": (1, 12), "recorder": (3, 15), "crash-in-gap": (9, 15)}.get(kind, (5, 15))
    return Step(
        kind=kind,
        variant=variant or random.pick(VARIANTS.get(kind, [""])),
        on_leader=kind not in ("snapshots", "few-fsyncs") and random.chance(55),
        follower=random.below(4),
        seconds=shortest + random.below(10 * (longest - shortest) + 1) / 10,
        strength=random.below(101),
        delay_seconds=round(delay_seconds, 1),
        prefix=prefix,
    )
