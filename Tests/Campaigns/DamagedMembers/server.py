"""One process of etcd or of our node."""

import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.errors import SetupError
from harness.member import Member
from harness.programs import ENVIRONMENT
from harness.waiting import SETUP_SECONDS, eventually, require

from .client import PASSWORDS, Call, Client, login
from .engines import Engine

# A damaged length makes bbolt allocate without a limit.
LIMITED = ["prlimit", "--data=4000000000", "--core=0"]
QUICK_ELECTIONS = ["--heartbeat-interval=10", "--election-timeout=50"]


def wait_for(condition: Callable[[], object], expectation: str) -> None:
    require(condition, expectation, poll_seconds=0.02)


class Server(Member):
    def __init__(self, engine: Engine, directory: Path, name: str = "only") -> None:
        super().__init__([*LIMITED, *engine.serve, "--bcrypt-cost=4"], name, directory)
        self.engine = engine
        self.flags = QUICK_ELECTIONS
        self.environment = ENVIRONMENT

    def start(self, *extra: str) -> "Server":
        """The log has only the last start."""
        self.log.write_bytes(b"")
        return super().start(*extra)

    def restore(self, file: Path, *extra: str) -> bool:
        """Builds the data directory from a snapshot."""
        # The model has the file's history, so no tool may raise the revision.
        tool = [self.engine.tool] if self.engine.is_etcd else [self.engine.tool, "utl"]
        command = [*LIMITED, *tool, "snapshot", "restore", file, *self.identity_flags(), *extra]
        with self.log.open("wb") as log:
            try:
                run = subprocess.run(command, stdout=log, stderr=log, env=ENVIRONMENT, timeout=SETUP_SECONDS)
            except subprocess.TimeoutExpired:
                return False
        return run.returncode == 0

    @contextmanager
    def frozen(self) -> Iterator[None]:
        self.send_signal(signal.SIGSTOP)
        threads = Path(f"/proc/{self.process.pid}/task")
        wait_for(lambda: all(") T " in path.read_text() for path in threads.glob("*/stat")), "the server to stop")
        yield
        self.send_signal(signal.SIGCONT)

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
        is_ready = condition or self.serves
        return eventually(lambda: not self.is_running or is_ready(), seconds, 0.03) and self.is_running

    def connect(self) -> Client:
        """Waits until it serves, and logs in as root if authentication is on."""
        if not self.comes_up(SETUP_SECONDS):
            raise SetupError(f"{self.engine.name} does not serve: {self.log_tail()}")
        client = Client(self.port)
        client.log_in([b"root"])
        return client
