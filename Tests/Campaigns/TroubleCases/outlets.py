"""Asks all outlets at the same time, as an ordinary user on the operator's machine."""

import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import suppress

from . import answers, certificates, network
from .answers import Answer
from .client import PASSWORD
from .cluster import Cluster
from .programs import Programs, run
from .sandbox import HOME, LOGS, PRECEDENCE_NICE, set_session_nice
from .waiting import SetupError, concurrently, eventually

RECORDING = HOME / "recording"
CONSOLE_SECONDS = 12
ONE_TIME_OUTLETS = ("attach", "clusters", "exporter")
# Five programs that begin their TLS handshakes at once miss their timeouts on a loaded machine.
START_DELAY_SECONDS = {"console": 0.5, "attach": 1.5, "clusters": 3, "exporter": 4.5}
# The outlets need about ten seconds. One that needs longer than this hangs.
LIMIT_SECONDS = 60


class Crash(Exception):
    """A signal ended an outlet."""


def connection_flags(cluster: Cluster) -> list[str]:
    case = cluster.case
    urls = [member.client_url for member in cluster.members]
    balancer = urls[0].replace(network.address(0), network.BALANCER)
    endpoints = {"all": urls, "one": urls[:1], "balancer": [balancer]}[case.endpoints]
    flags = ["--endpoints", ",".join(endpoints)]
    if case.tls:
        flags += ["--cacert", str(certificates.AUTHORITY)]
        flags += ["--cert", str(certificates.OPERATOR)]
        flags += ["--key", str(certificates.KEY)]
    return flags


class Outlets:
    def __init__(self, cluster: Cluster, programs: Programs) -> None:
        self.flags = connection_flags(cluster)
        self.quarterdeck = programs.quarterdeck
        # Released at the end of each check that looks once.
        self.ended = threading.Semaphore(0)
        self.prefix = [*network.on_host("operator"), *programs.as_user]
        self.tmux = [*self.prefix, "tmux", "-u", "-f", "/dev/null", "-S", str(HOME / "tmux")]
        user = cluster.case.login
        login = [] if user == "none" else ["--user", user, "--password-command", f"echo {PASSWORD}"]
        run([*self.prefix, self.quarterdeck, "clusters", "add", "trouble", *self.flags, *login])
        if login:
            self.flags += ["--user", f"{user}:{PASSWORD}"]

    def ask(self) -> list[Answer]:
        recorder = self.start("record", ["record", "--to", str(RECORDING), *self.flags])
        questions: dict[str, Callable[[], Answer]] = {
            "console": self.console,
            "attach": lambda: answers.from_attach(*self.once("attach", "--alerts", "--json", *self.flags)),
            "clusters": lambda: answers.from_clusters(*self.once("clusters", "--alerts", "--json")),
            "exporter": lambda: answers.from_exporter(*self.once("exporter", "--once", *self.flags)),
        }
        replies = concurrently(lambda outlet: guarded(outlet, questions[outlet]), questions)
        recorded = stop_recorder(recorder)
        return answers.comparable(replies + ([recorded] if recorded else []))

    def start(self, outlet: str, arguments: list[str]) -> subprocess.Popen[bytes]:
        with open(LOGS / f"{outlet}.out", "wb") as output, open(LOGS / f"{outlet}.err", "wb") as errors:
            command = [*self.prefix, self.quarterdeck, *arguments]
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=errors)

    def once(self, outlet: str, *arguments: str) -> tuple[str, int]:
        """Returns the output and the exit status of a subcommand."""
        process = self.start(outlet, [outlet, *arguments])
        try:
            process.wait(LIMIT_SECONDS)
        finally:
            process.kill()
            self.ended.release()
        if process.returncode < 0:
            raise Crash(signal.Signals(-process.returncode).name)
        return (LOGS / f"{outlet}.out").read_text(), process.returncode

    def start_console(self) -> None:
        """tmux and its pane have sessions of their own. Without the case's precedence, the other cases starve them."""
        window = ["new-session", "-d", "-x", "200", "-y", "60", "-P", "-F", "#{pid} #{pane_pid}"]
        server, pane = map(int, run([*self.tmux, *window, self.quarterdeck, "attach", *self.flags]).split())
        set_session_nice(PRECEDENCE_NICE, server)
        with suppress(ProcessLookupError):
            eventually(lambda: os.getsid(pane) == pane, CONSOLE_SECONDS)
        set_session_nice(PRECEDENCE_NICE, pane)

    def console(self) -> Answer:
        self.start_console()
        time.sleep(CONSOLE_SECONDS)
        # A warning can become critical with time. So the console, like the recorder, is read when the others have ended.
        for _ in ONE_TIME_OUTLETS:
            self.ended.acquire(timeout=LIMIT_SECONDS)
        screens = []

        def is_decided() -> bool:
            screens.append(run([*self.tmux, "capture-pane", "-p"]))
            return not answers.is_undecided(screens[-1])

        eventually(is_decided, LIMIT_SECONDS - CONSOLE_SECONDS)
        run([*self.tmux, "kill-server"])
        (LOGS / "console.out").write_text(screens[-1])
        return answers.from_console(screens[-1])


def guarded(outlet: str, question: Callable[[], Answer]) -> Answer:
    time.sleep(START_DELAY_SECONDS[outlet])
    try:
        return question()
    except Crash as crash:
        return Answer(outlet, answers.BROKEN, f"It crashed with {crash}.")
    except subprocess.TimeoutExpired:
        return Answer(outlet, answers.BROKEN, f"It did not end within {LIMIT_SECONDS} s.")
    except (SetupError, ValueError, LookupError, TypeError) as error:
        return Answer(outlet, answers.BROKEN, f"Its output cannot be read: {error!r}")


def stop_recorder(recorder: subprocess.Popen[bytes]) -> Answer | None:
    if recorder.poll() is not None:
        return Answer("record", answers.BROKEN, f"It ended by itself, with {recorder.returncode}.")
    recorder.terminate()
    eventually(lambda: recorder.poll() is not None, 5)
    recorder.kill()
    return answers.from_record((LOGS / "record.out").read_text() + (LOGS / "record.err").read_text())
