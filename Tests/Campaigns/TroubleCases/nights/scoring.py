"""Compares the reports of a night with its truth."""

import re
from collections import Counter, defaultdict
from dataclasses import dataclass, field

from .reports import Claim, Incident, Reports, milliseconds
from .truth import Fault, Harm, Outcome, Span, Truth

# An incident belongs to an episode if it is at most this far from it.
MATCH_MS = 6000
# A named gap may miss this much of the real one at each end.
GAP_TOLERANCE_MS = 2500
MAX_CANDIDATES = 3
# The row for events that do not belong to an episode.
OUTSIDE = "(outside)"


@dataclass(frozen=True)
class Miss:
    measure: str
    seed: int
    at: int
    done: str
    detail: str


@dataclass
class Score:
    """`counts` has the measures of each kind of episode. table.py lists the measures."""

    counts: defaultdict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    misses: list[Miss] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)

    def total(self, measure: str) -> int:
        return sum(counts[measure] for counts in self.counts.values())


def agrees(claim: Claim, causes: list[str], members: list[str]) -> bool:
    """An empty list of members agrees with every member."""
    return claim.cause in causes and (not claim.members or not members or bool(set(claim.members) & set(members)))


def is_true(claim: Claim, episode: Outcome) -> bool:
    is_cause = any(agrees(claim, fault.causes, fault.members) for fault in episode.faults)
    return is_cause or any(agrees(claim, [event.cause], event.members) for event in episode.consequences)


def names(incident: Incident, fault: Fault) -> bool:
    if fault.fact:
        return bool(re.search(fault.fact, incident.facts))
    leading = [candidates[0] for candidates in incident.doubts if 0 < len(candidates) <= MAX_CANDIDATES]
    return any(agrees(claim, fault.causes, fault.members) for claim in incident.causes + leading)


def harm_outside(truth: Truth) -> list[Harm]:
    """After an error, the harm of the unfinished episode is left out."""
    end = max([0, *(episode.end for episode in truth.episodes)]) if truth.error else truth.end
    played = [episode for episode in truth.episodes if episode.faults]
    return [harm for harm in truth.harm if harm.start < end and not any(map(harm.overlaps, played))]


def describe(episode: Outcome) -> str:
    parts = [event.what for event in [*episode.faults, *episode.gaps]]
    return "; ".join(parts + [f"noise: {noise.what}" for noise in episode.noise])


def quote(incidents: list[Incident]) -> str:
    return " / ".join(f'"{incident.first_sentence}"' for incident in incidents) or "no incident"


class Scorer:
    """Adds one night to a score."""

    def __init__(self, score: Score, truth: Truth, reports: Reports) -> None:
        self.score = score
        self.truth = truth
        self.reports = reports

    def run(self) -> None:
        for episode in self.truth.episodes:
            self.score.counts[episode.kind]["episodes"] += 1
            self.check_gaps(episode)
            if not episode.faults:
                continue
            incidents = [incident for incident in self.reports.incidents if incident.overlaps(episode, MATCH_MS)]
            self.score.counts[episode.kind]["incidents" if episode.harmed else "harmless"] += 1
            self.check_claims(episode, incidents)
            self.check_facts(episode, incidents)
            if episode.harmed:
                self.check_harm(episode, incidents)
                self.check_naming(episode, incidents)
                self.check_load(episode, incidents)
        self.check_harm_outside()
        self.check_other_incidents()
        self.check_elections()

    def miss(self, kind: str, measure: str, span: Span, done: str, detail: str) -> None:
        self.score.counts[kind][measure] += 1
        if any(span.overlaps(stall, MATCH_MS) for stall in self.truth.stalls):
            done += "; the machine stalled"
        engine = f"etcd {self.truth.version}" if self.truth.engine == "etcd" else "ours"
        setting = f"{engine}, {'logs' if self.truth.has_logs else 'no logs'}"
        self.score.misses.append(Miss(measure, self.truth.seed, span.start, f"({setting}) {done}", detail))

    def check_claims(self, episode: Outcome, incidents: list[Incident]) -> None:
        errors = []
        for incident in incidents:
            # One incident may span several episodes.
            near = [other for other in self.truth.episodes if incident.overlaps(other, MATCH_MS)]
            wrong = [claim for claim in incident.causes if not any(is_true(claim, other) for other in near)]
            errors += [f"states {claim}" for claim in wrong]
            # A fault that began after the incident, or ended before it, may be ruled out for that incident.
            faults = [fault for fault in episode.faults if not incident.has_end or incident.overlaps(fault)]
            for fault in faults if len(episode.faults) > 1 else episode.faults:
                denied = [claim for claim in incident.ruled_out if agrees(claim, fault.causes, fault.members)]
                errors += [f"rules out {claim}" for claim in denied]
        if errors:
            self.miss(episode.kind, "wrong", episode, describe(episode), f"{', '.join(errors)}: {quote(incidents)}")

    def check_harm(self, episode: Outcome, incidents: list[Incident]) -> None:
        def is_reported(harm: Harm) -> bool:
            if any(not incident.has_end or incident.overlaps(harm, MATCH_MS) for incident in incidents):
                return True
            is_hidden = any(gap.contains(harm) and self.is_named(gap) for gap in episode.gaps)
            return is_hidden and not episode.left_traces

        unreported = [harm for harm in self.truth.harm if harm.overlaps(episode) and not is_reported(harm)]
        if unreported:
            detail = f"{describe_harm(unreported)}: {quote(incidents)}"
            self.miss(episode.kind, "unreported", unreported[0], describe(episode), detail)

    def check_naming(self, episode: Outcome, incidents: list[Incident]) -> None:
        harmful = [fault for fault in episode.faults if fault.harmed]
        missing = [fault for fault in harmful if not any(names(incident, fault) for incident in incidents)]
        if missing:
            causes = ", ".join(fault.fact or fault.causes[0] for fault in missing)
            self.miss(episode.kind, "unnamed", episode, describe(episode), f"lacks {causes}: {quote(incidents)}")
        else:
            self.score.counts[episode.kind]["named"] += 1

    def check_facts(self, episode: Outcome, incidents: list[Incident]) -> None:
        """Trouble that neither harms clients nor makes an incident has no report."""
        for fault in episode.faults if episode.harmed or incidents else []:
            self.score.counts[episode.kind]["facts"] += bool(fault.fact)
            if fault.fact and not any(names(incident, fault) for incident in incidents):
                self.miss(episode.kind, "no fact", episode, fault.what, quote(incidents))

    def check_load(self, episode: Outcome, incidents: list[Incident]) -> None:
        if self.truth.engine == "etcd" and not self.truth.has_logs:
            return
        text = "\n".join(incident.text for incident in incidents)
        for fault in (fault for fault in episode.faults if fault.prefix):
            self.score.counts[episode.kind]["loads"] += 1
            for measure, word in (("no prefix", fault.prefix.rstrip("/")), ("no caller", fault.caller)):
                if word not in text:
                    self.miss(episode.kind, measure, episode, fault.what, quote(incidents))

    def is_named(self, gap: Span) -> bool:
        """Several named gaps may cover one real gap together."""
        named = [other for other in self.reports.gaps if other.overlaps(gap)]
        covered_until = gap.start
        for other in sorted(named, key=lambda other: other.start):
            if other.start <= covered_until + GAP_TOLERANCE_MS:
                covered_until = max(covered_until, other.end)
        return covered_until > gap.start and covered_until >= gap.end - GAP_TOLERANCE_MS

    def check_gaps(self, episode: Outcome) -> None:
        for gap in episode.gaps:
            self.score.counts[episode.kind]["gaps"] += 1
            if not self.is_named(gap):
                self.miss(episode.kind, "gap unnamed", gap, gap.what, "no report names this gap")

    def check_harm_outside(self) -> None:
        """Harm on several members at once counts once."""
        last: Span | None = None
        for harm in harm_outside(self.truth):
            is_reported = any(incident.overlaps(harm, MATCH_MS) for incident in self.reports.incidents)
            if not is_reported and not (last and harm.overlaps(last, MATCH_MS)):
                self.miss(OUTSIDE, "unreported", harm, "no fault", describe_harm([harm]))
            last = harm

    def check_elections(self) -> None:
        """The two reports have different evidence, so one of them may not know the cause."""
        for recorded, logged in self.reports.elections:
            self.score.counts[OUTSIDE]["elections"] += 1
            names = {recorded["causeName"], logged["causeName"]}
            if len(names) > 1:
                at = milliseconds(recorded["at"])
                measure = "cause in one report" if "unknown" in names else "two causes"
                detail = f'recording: "{recorded["cause"]}", logs: "{logged["cause"]}"'
                self.miss(OUTSIDE, measure, Span(at, at), f"term {recorded['term']}", detail)

    def check_other_incidents(self) -> None:
        """An incident needs a fault or real harm."""
        reasons: list[Span] = [*(episode for episode in self.truth.episodes if episode.faults), *self.truth.harm]
        if self.truth.error:
            reasons.append(Span(max([0, *(episode.end for episode in self.truth.episodes)]), self.truth.end))
        for incident in self.reports.incidents:
            if any(incident.overlaps(reason, MATCH_MS) for reason in reasons):
                continue
            near = [episode for episode in self.truth.episodes if incident.overlaps(episode, MATCH_MS)]
            kind, done = (near[0].kind, describe(near[0])) if near else (OUTSIDE, "nothing")
            measure = "on quiet night" if self.truth.is_quiet else "spurious"
            # A limit that suits one machine delays the members on a slower one.
            if any(incident.overlaps(span) for span in self.truth.throttles):
                measure = "throttled"
            self.miss(kind, measure, incident, done, quote([incident]))


def describe_harm(spans: list[Harm]) -> str:
    return ", ".join(f"{harm.member} harmed for {(harm.end - harm.start) / 1000:.1f} s" for harm in spans)
