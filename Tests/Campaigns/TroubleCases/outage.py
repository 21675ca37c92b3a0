"""Checks `report --logs` on the real journals of three members.

All of them stop twice: the processes are killed and systemd logs that, and then the nodes lose power and reboot.
Two episodes with faults of one or two members follow. The second one lasts until the logs are taken.
"""

import json
import subprocess
import time
from dataclasses import asdict, dataclass
from itertools import combinations

from harness.errors import SetupError
from harness.waiting import concurrently, require, sleep_until

from . import episodes, log_laws, network
from .cases import Fault
from .cluster import Cluster
from .episodes import Harm, Truth
from .log_laws import SLACK_SECONDS, Report, unix_time
from .nodes.members import UnitMember
from .outlets import LIMIT_SECONDS
from .programs import Programs
from .result import Result
from .sandbox import LOGS
from .words import SUPERVISOR_LINES

FORMS = ("short", "json")
# Every second seed runs without pre-votes, as etcd 3.4 does by default.
PRE_VOTE_PERIOD = 2


@dataclass(frozen=True)
class Outage:
    """All times are Unix times."""

    fault: Fault
    # The last write before it had been acknowledged.
    stopping: float
    # No member ran between these two.
    stopped: float
    starting: float
    # All members had taken a write again.
    recovered: float

    @property
    def seconds(self) -> float:
        return self.starting - self.stopped


def run(cluster: Cluster, programs: Programs) -> Result:
    case = cluster.case
    for member in cluster.members:
        member.flags.append(f"--pre-vote={str(case.seed % PRE_VOTE_PERIOD != 0).lower()}")
    cluster.found()
    outages = [play(cluster, fault) for fault in case.faults_of("all-killed", "power-loss")]
    result = Result(case)
    result.score.false_statements += check_outages(cluster, programs, outages)
    truth = Truth([[Harm(each.name, "down", o.stopping, o.starting) for each in cluster.members] for o in outages])
    episodes.start_writers(cluster, truth)
    for episode in (0, 1):
        faults = [fault for fault in case.faults if fault.get("episode") == episode]
        truth.episodes.append(episodes.play(cluster, faults, heals=episode == 0))
    truth.end = time.time()
    cluster.closing.set()
    (LOGS / "truth.json").write_text(json.dumps(asdict(truth)))
    result.score.false_statements += check_laws(cluster, programs, truth)
    return result


def check_laws(cluster: Cluster, programs: Programs, truth: Truth) -> list[str]:
    """A container's log has no lines of a supervisor, so the journals are also read without them."""
    forms = {"journal": [export(member, "all", ["--output=short-iso-precise"]) for member in cluster.members]}
    forms["plain"] = [export(member, "plain", ["--output=cat", '--grep=^{"level"']) for member in cluster.members]
    found = []
    for form, logs in forms.items():
        subsets = [subset for size in (1, 2, 3) for subset in combinations(logs, size)]
        labels = {subset: "-".join([form, *(log.partition("=")[0] for log in subset)]) for subset in subsets}
        reports = {subset: read_report(programs, labels[subset], list(subset)) for subset in subsets}
        whole = reports[subsets[-1]]
        if whole != read_report(programs, f"{form}-backwards", logs[::-1]):
            found.append(f"report on {form}: it changes with the order of the logs")
        found += [f"report on {form}: {text}" for text in log_laws.omissions(whole, truth)]
        for subset, report in reports.items():
            found += [f"report on {labels[subset]}: {text}" for text in log_laws.false_statements(report, truth)]
            for larger in (other for other in subsets if set(subset) < set(other)):
                lost = log_laws.lost_facts(report, reports[larger], truth)
                found += [f"report on {labels[larger]} lacks a fact of {labels[subset]}: {text}" for text in lost]
    return found


def check_outages(cluster: Cluster, programs: Programs, outages: list[Outage]) -> list[str]:
    require(lambda: all(has_logged_starts(member, len(outages) + 1) for member in cluster.members), "the journals")
    for member in cluster.members:
        if len(member.machine.journal("--quiet", "--list-boots").splitlines()) != 2:
            raise SetupError(f"the journal of {member.name} does not have two boots")
    sources = {"ssh": [f"ssh://{member.name}" for member in cluster.members]}
    for form in FORMS:
        sources[form] = [export(member, form, [f"--output={form}"]) for member in cluster.members]
        reverse = [f"--output={form}", "--reverse"]
        sources[f"{form}-reversed"] = [export(member, f"{form}-reversed", reverse) for member in cluster.members]
    found = []
    reports = {}
    for label, logs in sources.items():
        try:
            reports[label] = read_report(programs, label, logs)
            objections = [text for outage in outages for text in check(reports[label], outage, cluster)]
            objections += invented_absences(reports[label], outages)
        except (subprocess.SubprocessError, ValueError, LookupError) as error:
            objections = [f"it cannot be read: {error!r}"]
        found += [f"report on {label}: {text}" for text in objections]
    for form in FORMS:
        if essence(reports.get(form, {})) != essence(reports.get(f"{form}-reversed", {})):
            found.append(f"report on {form}: it changes with journalctl --reverse")
    return found


def play(cluster: Cluster, fault: Fault) -> Outage:
    members: list[UnitMember] = cluster.members
    loses_power = fault["kind"] == "power-loss"
    stopping = time.time()
    for member in members:
        member.is_out_of_memory = fault.get("how") == "oom-kill"
    concurrently(UnitMember.cut_power if loses_power else UnitMember.kill, members)
    stopped = time.time()
    end = time.monotonic() + fault["seconds"]
    for member in members if loses_power else []:
        member.machine.boot()
    sleep_until(end)
    starting = time.time()
    for member in members:
        member.start()
    require(lambda: all(member.client.put("back") for member in members), "writes after the outage")
    return Outage(fault, stopping, stopped, starting, time.time())


def has_logged_starts(member: UnitMember, count: int) -> bool:
    return member.machine.journal("--unit=etcd").count("published local member") >= count


def export(member: UnitMember, label: str, options: list[str]) -> str:
    path = LOGS / f"{member.name}-{label}.journal"
    path.write_text(member.machine.journal("--unit=etcd", *options))
    return f"{member.name}={path}"


def read_report(programs: Programs, label: str, logs: list[str]) -> Report:
    command = [*network.on_host("operator"), *programs.as_user, programs.quarterdeck, "report", "--json"]
    command += [f"--logs={log}" for log in logs]
    path = LOGS / f"report-{label}.json"
    with open(path, "wb") as output, open(path.with_suffix(".err"), "wb") as errors:
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": errors}
        subprocess.run(command, timeout=LIMIT_SECONDS, check=True, **streams)
    return json.loads(path.read_text())


def is_about(absence: dict[str, str], outage: Outage) -> bool:
    """True if the absence ends with the outage."""
    until = unix_time(absence["until"]) if absence.get("until") else 0
    return outage.starting - SLACK_SECONDS <= until <= outage.recovered + SLACK_SECONDS


def check(report: Report, outage: Outage, cluster: Cluster) -> list[str]:
    title = f"{outage.fault['kind']} of {outage.seconds:.1f} s"
    objections = check_election(report, outage)
    for member in cluster.members:
        own = [absence for absence in report.get("absences", []) if absence["member"] == member.name]
        absences = [absence for absence in own if is_about(absence, outage)]
        if len(absences) == 1:
            objections += [f"{member.name} {text}" for text in check_absence(absences[0], outage)]
        else:
            objections.append(f"{member.name} has {len(absences)} absences")
    return [f"{title}: {'; '.join(objections)}"] if objections else []


def check_election(report: Report, outage: Outage) -> list[str]:
    """The election that ends an outage must have its length. The report gives microseconds.

    No line dates a power loss, and an idle member logs nothing. So only the upper bound can have that length.
    """
    window = (outage.starting - SLACK_SECONDS, outage.recovered + SLACK_SECONDS)
    elections = [election for election in report["elections"] if window[0] <= unix_time(election["at"]) <= window[1]]
    if not elections:
        return ["no election ends it"]
    least = max(election.get("noLeaderAtLeast", 0) for election in elections) / 1e6
    most = max(election.get("noLeaderAtMost", 0) for election in elections) / 1e6
    stated = max(least, most) if outage.fault["kind"] == "power-loss" else least
    if stated < outage.seconds - SLACK_SECONDS:
        return [f"no leader for only {stated:.1f} s"]
    if least > outage.recovered - outage.stopping + SLACK_SECONDS:
        return [f"no leader for as much as {least:.1f} s"]
    return []


def check_absence(absence: dict[str, str], outage: Outage) -> list[str]:
    """After a power loss, the member's last line is the only sign of its end. That line may be older."""
    beginning = unix_time(absence["from"])
    reason = absence.get("reason") or ""
    objections = []
    if beginning > outage.stopped + SLACK_SECONDS:
        objections.append(f"is absent {beginning - outage.stopped:.1f} s too late")
    if outage.fault["kind"] == "power-loss":
        quotes_systemd = any(pattern.search(reason) for pattern in SUPERVISOR_LINES.values())
        return objections + ([f"has the reason of another end: {reason}"] if quotes_systemd else [])
    if beginning < outage.stopping - SLACK_SECONDS:
        objections.append(f"is absent {outage.stopping - beginning:.1f} s too early")
    if not SUPERVISOR_LINES[outage.fault["how"]].search(reason):
        objections.append(f"lacks systemd's line: {reason or 'no reason'}")
    return objections


def invented_absences(report: Report, outages: list[Outage]) -> list[str]:
    absences = report.get("absences", [])
    invented = [absence for absence in absences if not any(is_about(absence, outage) for outage in outages)]
    return [f"an absence without an outage: {absence}" for absence in invented]


def essence(report: Report) -> list[object]:
    return [report.get(part) for part in ("summary", "elections", "absences")]
