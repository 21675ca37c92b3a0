"""Runs one case inside its namespaces. It reads its arguments from standard input and writes the result, pickled."""

import os
import pickle
import shutil
import subprocess
import sys
import time
from pathlib import Path

from harness.errors import SetupError
from harness.waiting import sleep_until

from . import certificates, evidence, laws, network, outage, sandbox
from .answers import comparable
from .cases import Case
from .cluster import Cluster
from .failover import Failover
from .faults import apply_faults
from .judge import Finding, judge
from .nodes import ssh
from .nodes.members import LAYOUTS
from .observer import Observer
from .outlets import Outlets
from .programs import Programs
from .remedies import Remedies
from .result import Result
from .scoring import score
from .statements import false_statements
from .truth import find_truth
from .writer import Writer

# etcd notices a dropped peer stream after 5 s.
FAULT_SECONDS = 10
# A member that has only just started looks like one that crashed.
UPTIME_SECONDS = 15
ALERT_LEVELS = "QUARTERDECK_ALERT_LEVELS"


class Trial:
    def __init__(self, case: Case, programs: Programs) -> None:
        self.case = case
        self.programs = programs
        levels = os.environ.get(ALERT_LEVELS)
        sandbox.prepare(case.engine)
        if levels:
            os.environ[ALERT_LEVELS] = levels
        network.create(case.size)
        if case.tls:
            certificates.create_authority()
        if case.endpoints == "balancer":
            start_balancer(case)
        if case.node_layout != "none":
            ssh.prepare(case.size, programs)
        self.cluster = Cluster(case, programs, LAYOUTS[case.node_layout])

    def run(self) -> Result:
        members = self.cluster.members
        try:
            if not self.case.faults_of("power-loss"):
                return self.arrive_late()
            # A starved member would need much longer to start than the outage lasts.
            with sandbox.precedence():
                return outage.run(self.cluster, self.programs)
        finally:
            for member in members:
                member.save_log()

    def arrive_late(self) -> Result:
        """The outlets start only when the faults are in effect."""
        outlets = Outlets(self.cluster, self.programs)
        writer = self.build(UPTIME_SECONDS)
        observer = Observer(self.cluster)
        # The outlets have timeouts of a second or two, and the judge has generous ones.
        with sandbox.precedence():
            answers, further = outlets.ask()
        observer.stop()
        writer.stop()
        if observer.saw_overload:
            error = "a member needed a second for its status; the machine is overloaded"
            return Result(self.case, error=error, was_overloaded=True)
        judgement = judge(self.cluster, observer)
        truth = find_truth(self.cluster, observer, judgement)
        failover = Failover(self.cluster, judgement, self.rebuild)
        everything = answers + further
        remedies = Remedies(self.cluster, self.programs, truth)
        with sandbox.precedence():
            remedies.follow(everything)
        if remedies.has_changed:
            failover.discard_cluster()
        attempts: dict[frozenset[int], Finding | None] = {}

        def may_fail(victims: frozenset[int]) -> Finding | None:
            if victims not in attempts:
                attempts[victims] = failover.check(victims)
            return attempts[victims]

        result = Result(self.case, answers=everything, followed=remedies.followed, saw_changes=observer.saw_changes)
        if self.case.cluster_is_intact and judgement.findings:
            result.error = "the cluster has no fault but is not healthy; the machine may be overloaded"
        else:
            result.score = score(self.case, comparable(answers), judgement, may_fail, observer.saw_changes)
            result.score.false_statements = [text for answer in everything for text in false_statements(answer, truth)]
            result.score.violations = laws.violations(answers, further, truth) + remedies.failures
            evidence.write(self.case, judgement, attempts)
        result.findings = [finding.text for finding in [*judgement.findings, *attempts.values()] if finding]
        return result

    def build(self, uptime_seconds: float) -> Writer:
        """Returns when the faults have been in effect for long enough."""
        self.cluster.found()
        apply_faults(self.cluster)
        writer = Writer(self.cluster)
        looping = self.case.members_with("crash-loop")
        starts = [member.started for member in self.cluster.members if member.number not in looping]
        sleep_until(max(time.monotonic() + FAULT_SECONDS, max(starts, default=0) + uptime_seconds))
        return writer

    def rebuild(self) -> Cluster:
        """Only the judge uses the new cluster, so it needs no nodes."""
        self.cluster.close()
        self.cluster = Cluster(self.case, self.programs)
        self.build(uptime_seconds=0).stop()
        return self.cluster


def start_balancer(case: Case) -> None:
    program = [sys.executable, "-I", "-S", str(Path(__file__).with_name("balancer.py")), str(network.CLIENT_PORT)]
    backends = [network.address(voter) for voter in range(case.voters)]
    with open(sandbox.LOGS / "balancer.log", "wb") as log:
        subprocess.Popen([*network.on_host("balancer"), *program, *backends], stdout=log, stderr=log)


def main() -> None:
    case, programs, keep = pickle.load(sys.stdin.buffer)
    try:
        result = Trial(case, programs).run()
    except SetupError as error:
        result = Result(case, error=str(error))
    if keep and sandbox.LOGS.exists():
        shutil.copytree(sandbox.LOGS, keep / str(case.seed), dirs_exist_ok=True, copy_function=shutil.copyfile)
    pickle.dump(result, sys.stdout.buffer)
    sys.stdout.flush()
    # This is process 1, so the kernel ends the members. Python need not wait for its threads.
    os._exit(0)


if __name__ == "__main__":
    main()
