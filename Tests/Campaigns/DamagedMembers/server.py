"""One process of etcd or of our node."""

import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from CertificateSets.programs import ENVIRONMENT
from ports import free_ports
from TroubleCases.waiting import SETUP_SECONDS, SetupError

from .client import PASSWORDS, Call, Client, login
from .engines import Engine

# A damaged length makes bbolt allocate without a limit.
LIMITED = ["prlimit", "--data=4000000000", "--core=0"]
QUICK_ELECTIONS = ["--heartbeat-interval=10", "--election-timeout=50"]


def wait_for(condition: Callable[[], object], expectation: str) -> None:
    deadline = time.monotonic() + SETUP_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise SetupError(f"waited {SETUP_SECONDS} s for {expectation}")
        time.sleep(0.02)


class Server:
    """Leaving its `with` block kills it."""

    def __init__(self, engine: Engine, directory: Path, name: str = "only") -> None:
        self.engine = engine
        self.directory = directory
        self.name = name
        self.port, peer_port = free_ports(2)
        self.peer_url = f"http://127.0.0.1:{peer_port}"
        self.cluster = f"{name}={self.peer_url}"
        self.flags = QUICK_ELECTIONS
        self.process: subprocess.Popen | None = None

    def __enter__(self) -> "Server":
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    @property
    def log(self) -> Path:
        return self.directory.with_suffix(".log")

    @property
    def identity(self) -> list[str]:
        """The flags that a start and a restore share."""
        names = [f"--name={self.name}", f"--data-dir={self.directory}"]
        return [*names, f"--initial-cluster={self.cluster}", f"--initial-advertise-peer-urls={self.peer_url}"]

    def start(self, *extra: str) -> "Server":
        url = f"http://127.0.0.1:{self.port}"
        urls = [f"--listen-client-urls={url}", f"--advertise-client-urls={url}", f"--listen-peer-urls={self.peer_url}"]
        command = [*LIMITED, *self.engine.serve, *self.identity, *urls, "--bcrypt-cost=4", *self.flags, *extra]
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env=ENVIRONMENT)
        return self

    def restore(self, file: Path, *extra: str) -> bool:
        """Builds the data directory from a snapshot."""
        command = [*LIMITED, self.engine.tool, "snapshot", "restore", file, *self.identity, *extra]
        with self.log.open("wb") as log:
            try:
                run = subprocess.run(command, stdout=log, stderr=log, env=ENVIRONMENT, timeout=SETUP_SECONDS)
            except subprocess.TimeoutExpired:
                return False
        return run.returncode == 0

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    @contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        threads = Path(f"/proc/{self.process.pid}/task")
        wait_for(lambda: all(") T " in path.read_text() for path in threads.glob("*/stat")), "the server to stop")
        yield
        self.process.send_signal(signal.SIGCONT)

    @property
    def has_ended(self) -> bool:
        return self.process.poll() is not None

    def answers(self, *calls: Call) -> bool:
        """Whether one of the calls succeeds."""
        try:
            with Client(self.port, 1) as client:
                return any(client.batch([call])[0] for call in calls)
        except OSError:
            return False

    def serves(self) -> bool:
        """The login and the linearizable read both need a leader and an applied log."""
        return self.answers(login(b"root", PASSWORDS[0]), Call("KV/Range", b"\x0a\x01a"))

    def comes_up(self, seconds: float, condition: Callable[[], bool] | None = None) -> bool:
        deadline = time.monotonic() + seconds
        while not self.has_ended and time.monotonic() < deadline:
            if (condition or self.serves)():
                return True
            time.sleep(0.03)
        return False

    def connect(self) -> Client:
        """Waits until it serves, and logs in as root if authentication is on."""
        if not self.comes_up(SETUP_SECONDS):
            raise SetupError(f"{self.engine.name} does not serve: {self.log.read_text(errors='replace')[-400:]}")
        client = Client(self.port)
        client.log_in([b"root"])
        return client
