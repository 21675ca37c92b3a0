"""Asks all outlets at the same time, as an ordinary user on the operator's machine."""

import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from harness.errors import SetupError
from harness.programs import run
from harness.tmux import Tmux
from harness.waiting import concurrently, eventually

from . import answers, certificates, network
from .answers import Answer
from .cases import Case
from .client import PASSWORD
from .cluster import Cluster
from .programs import Programs
from .questions import REVERSED, SUBSET, further_questions
from .sandbox import HOME, LOGS
from .words import name

RECORDING = HOME / "recording"
CONSOLE_SECONDS = 12
ONE_TIME_OUTLETS = ("attach", "clusters", "exporter")
# Programs that begin their TLS handshakes at once miss their timeouts on a loaded machine.
START_DELAY_SECONDS = {"console": 0.5, "attach": 1.5, REVERSED: 2.5, "clusters": 3.5, "exporter": 4.5, SUBSET: 5.5}
# The outlets need about ten seconds. One that needs longer than this hangs.
LIMIT_SECONDS = 60
# An outlet ends within 5 s of SIGTERM. The limit is for a loaded machine.
STOP_SECONDS = 15
# A page opens at once, but some steps do not have one.
PAGE_SECONDS = 5


class Crash(Exception):
    """A signal ended an outlet."""


def connection_flags(cluster: Cluster, named: list[int] | None = None) -> list[str]:
    """`named` replaces the members whose nodes or endpoints the case gives."""
    case = cluster.case
    named = named or case.named
    if case.nodes:
        return ["--endpoints", ",".join(f"ssh://{name(node)}" for node in named)]
    balancer = cluster.members[0].client_url.replace(network.address(0), network.BALANCER)
    endpoints = [cluster.members[number].client_url for number in named] or [balancer]
    return ["--endpoints", ",".join(endpoints), *(certificates.OPERATOR_FLAGS if case.tls else [])]


def login_flags(case: Case) -> list[str]:
    return [] if case.login == "none" else ["--user", f"{case.login}:{PASSWORD}"]


class Outlets:
    def __init__(self, cluster: Cluster, programs: Programs) -> None:
        self.cluster = cluster
        self.further = further_questions(cluster.case)
        self.flags = connection_flags(cluster)
        self.quarterdeck = programs.quarterdeck
        # Released at the end of each check that looks once.
        self.ended = threading.Semaphore(0)
        self.prefix = [*network.on_host("operator"), *programs.as_user]
        self.tmux = Tmux(HOME, self.prefix)
        user = cluster.case.login
        login = [] if user == "none" else ["--user", user, "--password-command", f"echo {PASSWORD}"]
        self.add_cluster = [*self.prefix, self.quarterdeck, "clusters", "add", "trouble", *self.flags, *login]
        self.flags += login_flags(cluster.case)

    def ask(self) -> tuple[list[Answer], list[Answer]]:
        """Returns the answers of the five outlets, and those to the further questions."""
        started = time.time()
        recorder = self.start("record", ["record", "--to", str(RECORDING), *self.flags])
        questions: dict[str, Callable[[], Answer]] = {
            "console": self.console,
            "attach": partial(self.attach, "attach", None),
            "clusters": self.clusters,
            "exporter": self.exporter,
            **{outlet: partial(self.attach, outlet, named) for outlet, named in self.further.items()},
        }
        replies = concurrently(lambda outlet: guarded(outlet, questions[outlet]), questions)
        recorded = stop_recorder(recorder)
        replies += [replace(recorded, time=started)] if recorded else []
        further = [reply for reply in replies if reply.outlet in self.further]
        return [reply for reply in replies if reply not in further], further

    def attach(self, outlet: str, named: list[int] | None) -> Answer:
        flags = [*connection_flags(self.cluster, named), *login_flags(self.cluster.case)]
        answer = answers.from_attach(*self.once(outlet, "attach", "--alerts", "--json", *flags))
        return replace(answer, outlet=outlet, named=named)

    def exporter(self) -> Answer:
        learners = {member.endpoint for member in self.cluster.members[self.cluster.case.voters :]}
        return answers.from_exporter(*self.once("exporter", "exporter", "--once", *self.flags), learners)

    def clusters(self) -> Answer:
        try:
            run(self.add_cluster)
        except SetupError:
            self.ended.release()
            raise
        return answers.from_clusters(*self.once("clusters", "clusters", "--alerts", "--json"))

    def start(self, outlet: str, arguments: list[str]) -> subprocess.Popen[bytes]:
        with open(LOGS / f"{outlet}.out", "wb") as output, open(LOGS / f"{outlet}.err", "wb") as errors:
            command = [*self.prefix, self.quarterdeck, *arguments]
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=errors)

    def once(self, outlet: str, *arguments: str) -> tuple[str, int]:
        """Returns the output and the exit status of a subcommand."""
        process = self.start(outlet, list(arguments))
        try:
            process.wait(LIMIT_SECONDS)
        finally:
            process.kill()
            self.ended.release()
        if process.returncode < 0:
            raise Crash(signal.Signals(-process.returncode).name)
        return (LOGS / f"{outlet}.out").read_text(), process.returncode

    def console(self) -> Answer:
        self.tmux.open([self.quarterdeck, "attach", *self.flags], 200, 60)
        time.sleep(CONSOLE_SECONDS)
        # A warning can become critical with time. So the console, like the recorder, is read after the others.
        for _ in (*ONE_TIME_OUTLETS, *self.further):
            self.ended.acquire(timeout=LIMIT_SECONDS)
        remaining = LIMIT_SECONDS - CONSOLE_SECONDS
        screen = self.capture(lambda text: self.tmux.has_ended() or not answers.is_undecided(text), remaining)
        seen = time.time()
        (LOGS / "console.out").write_text(screen)
        if self.tmux.has_ended():
            return Answer("console", answers.BROKEN, f"It ended by itself: {' '.join(screen.split())[:300]}")
        answer = replace(answers.from_console(screen), time=seen, overview=answers.page_text(screen))
        answer.pages = self.pages()
        os.kill(self.tmux.pid, signal.SIGTERM)
        if not eventually(self.tmux.has_ended, STOP_SECONDS):
            return replace(outlived_term("console"), time=seen, overview=answer.overview, pages=answer.pages)
        return answer

    def pages(self) -> list[str]:
        """Returns the text of Members, and of the page that Enter opens for the first problem."""
        self.tmux.press("6")
        screens = [self.capture(answers.shows_members, STOP_SECONDS)]
        if not answers.shows_members(screens[0]):
            raise ValueError("the key 6 did not open Members")
        if answers.offers_step(screens[0]):
            self.tmux.press("Enter")
            screens.append(self.capture(answers.has_page, PAGE_SECONDS))
        (LOGS / "console-pages.out").write_text("".join(screens))
        return [answers.page_text(screen) for screen in screens]

    def capture(self, is_ready: Callable[[str], bool], seconds: float) -> str:
        """Returns the first screen that is ready, or the last one."""
        screens = []

        def look() -> bool:
            screens.append(self.tmux.screen())
            return is_ready(screens[-1])

        eventually(look, seconds)
        return screens[-1]


def guarded(outlet: str, question: Callable[[], Answer]) -> Answer:
    time.sleep(START_DELAY_SECONDS[outlet])
    try:
        answer = question()
        return replace(answer, time=answer.time or time.time())
    except Crash as crash:
        return Answer(outlet, answers.BROKEN, f"It crashed with {crash}.")
    except subprocess.TimeoutExpired:
        return Answer(outlet, answers.BROKEN, f"It did not end within {LIMIT_SECONDS} s.")
    except (SetupError, ValueError, LookupError, TypeError) as error:
        return Answer(outlet, answers.BROKEN, f"Its output cannot be read: {error!r}")


def outlived_term(outlet: str) -> Answer:
    return Answer(outlet, answers.BROKEN, f"It did not end within {STOP_SECONDS} s of SIGTERM.")


def stop_recorder(recorder: subprocess.Popen[bytes]) -> Answer | None:
    if recorder.poll() is not None:
        return Answer("record", answers.BROKEN, f"It ended by itself, with {recorder.returncode}.")
    recorder.terminate()
    if not eventually(lambda: recorder.poll() is not None, STOP_SECONDS):
        recorder.kill()
        return outlived_term("record")
    return answers.from_record((LOGS / "record.out").read_text() + (LOGS / "record.err").read_text())
