"""Draws a case from a seed: a route to the cluster, a fault, and the commands that meet it."""

import itertools
import random
from dataclasses import dataclass, replace

from . import commands
from .commands import Command

MEMBER_COUNT = 3
ROUTES = ("direct", "ssh", "kube")
MEMBER_FAULTS = ("dead", "hung", "refusing")
TUNNEL_FAULTS = ("tunnel closed", "tunnel hung")
# The commands of a case start within this time. That spreads the load, and a late fault meets each at another stage.
START_SECONDS = 12
# SIGTERM comes between these times after a command's start. A health check takes 10 s, and then stops.
TERM_SECONDS = (0.05, 14)


@dataclass(frozen=True)
class Trial:
    """One run of a command."""

    command: Command
    start_seconds: float
    term_seconds: float | None = None

    def __str__(self) -> str:
        term = "" if self.term_seconds is None else f", TERM after {self.term_seconds:.2f} s"
        return self.command.name + term


@dataclass(frozen=True)
class Case:
    seed: int
    route: str
    has_tls: bool
    fault: str
    # The indices of the faulty members. ssh:// goes to the node of member 0.
    victims: tuple[int, ...]
    # The time of the fault. None: before the first command.
    fault_seconds: float | None
    trials: tuple[Trial, ...]

    def __str__(self) -> str:
        fault = " ".join([*(f"n{index}" for index in self.victims), self.fault])
        moment = "" if self.fault_seconds is None else f" after {self.fault_seconds:.1f} s"
        return f"seed {self.seed}: {self.route}, {'TLS' if self.has_tls else 'no TLS'}, {fault}{moment}"


def combinations() -> list[tuple[str, bool, str, int]]:
    """Each route, with and without TLS, with each fault and each number of faulty members."""
    found = []
    for route, has_tls in itertools.product(ROUTES, (True, False)):
        faults = [*itertools.product(MEMBER_FAULTS, range(1, MEMBER_COUNT + 1)), ("healthy", 0)]
        if route != "direct":
            faults += [(fault, 0) for fault in TUNNEL_FAULTS]
        found += [(route, has_tls, fault, count) for fault, count in faults]
    return found


COMBINATIONS = combinations()


def draw(seed: int, chosen: list[Command] | None = None) -> Case:
    """Consecutive seeds go through COMBINATIONS. In every second round, the fault comes while the commands run.

    `chosen` replaces the seed's sample of commands. The times of a command do not depend on the other commands.
    """
    round_number, index = divmod(seed - 1, len(COMBINATIONS))
    route, has_tls, fault, count = COMBINATIONS[index]
    generator = random.Random(seed)
    # ssh:// learns the other members from its node's. In the first two rounds, a single fault spares that one.
    candidates = range(1 if count == 1 and round_number < 2 else 0, MEMBER_COUNT)
    victims = tuple(sorted(generator.sample(candidates, count)))
    moment = generator.uniform(1, START_SECONDS)
    is_late = round_number % 2 == 1 and fault != "healthy"
    sample = commands.HEALTH_CHECKS + generator.sample(commands.ONE_TIME, 5)
    sample += generator.sample(commands.LONG_RUNNING, 3)
    trials = tuple(trial for command in chosen or sample for trial in draw_trials(seed, command))
    return Case(seed, route, has_tls, fault, victims, moment if is_late else None, trials)


def draw_trials(seed: int, command: Command) -> list[Trial]:
    """A command that ends runs twice: once undisturbed, and once with SIGTERM."""
    generator = random.Random(f"{seed} {command.name}")
    earliest, latest = TERM_SECONDS
    # The square prefers early moments, at which tunnels and connections are still opening.
    term_seconds = earliest + (latest - earliest) * generator.random() ** 2
    trials = [Trial(command, generator.uniform(0, START_SECONDS), term_seconds)]
    if command.ends:
        trials.append(Trial(command, generator.uniform(0, START_SECONDS)))
    return trials


def seed_of(route: str, has_tls: bool, fault: str, count: int) -> int:
    return COMBINATIONS.index((route, has_tls, fault, count)) + 1


def ci_cases() -> list[Case]:
    """The first case is the hang of issue 117. It was a race, so its commands run several times."""
    repeated = (trial for seed in range(3) for check in commands.HEALTH_CHECKS for trial in draw_trials(seed, check))
    known = replace(draw(seed_of("ssh", True, "dead", 1)), trials=tuple(repeated))
    others = [
        ("direct", True, "refusing", 1),
        ("direct", False, "hung", 3),
        ("ssh", False, "hung", 2),
        ("ssh", True, "tunnel closed", 0),
        ("kube", True, "dead", 1),
    ]
    return [known, *(draw(seed_of(*other)) for other in others)]
