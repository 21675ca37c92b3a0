"""The process of one member."""

import shutil
import signal
import threading
import time
from pathlib import Path

from harness.member import Member as BaseMember
from harness.programs import run

from . import certificates, network
from .cases import Case
from .client import Client
from .programs import Programs
from .sandbox import DATA, LOGS
from .words import name

# The quota in cases with the fault "full".
SMALL_QUOTA_BYTES = 3 << 20
# With the fault "damaged", the initial data must cause a snapshot. Otherwise etcd rebuilds an empty file from its WAL.
SMALL_SNAPSHOT_COUNT = 20
# The limit of the member with the fault "leak". etcd accepts 150 fewer connections on each client port.
OPEN_FILES = 1024


class Member(BaseMember):
    def __init__(self, number: int, case: Case, programs: Programs) -> None:
        host = f"{'https' if case.tls else 'http'}://{network.address(number)}"
        urls = (f"{host}:{network.CLIENT_PORT}", f"{host}:{network.PEER_PORT}")
        limit = ["prlimit", f"--nofile={OPEN_FILES}"] if number in case.members_with("leak") else []
        self.wrapper = [*limit, *programs.as_user]
        command = [*network.on_host(name(number)), *self.wrapper, *programs.server(case.engine)]
        super().__init__(command, name(number), DATA / name(number), *urls)
        self.number = number
        self.endpoint = f"{network.address(number)}:{network.CLIENT_PORT}"
        self.case = case
        self.programs = programs
        self.client = Client(number, case.tls)
        self.started = 0.0
        # The folder with its certificates and their authority.
        self.certificates = certificates.DIRECTORY
        # The crash loop and the judge hold this lock while they keep the member down.
        self.control = threading.Lock()

    @property
    def log(self) -> Path:
        return LOGS / f"{self.name}.log"

    def server_flags(self) -> list[str]:
        flags = [
            *super().server_flags(),
            "--logger=zap",
            # With the check, etcd accepts a learner only after 5 s.
            "--strict-reconfig-check=false",
        ]
        if self.case.faults_of("full"):
            flags.append(f"--quota-backend-bytes={SMALL_QUOTA_BYTES}")
        if self.case.faults_of("damaged"):
            flags.append(f"--snapshot-count={SMALL_SNAPSHOT_COUNT}")
        if self.case.login != "none":
            flags += ["--bcrypt-cost=4", "--auth-token-ttl=3600"]
        if self.case.tls:
            for prefix, port in (("--", "client"), ("--peer-", "peer")):
                flags.append(f"{prefix}cert-file={certificates.path(self.number, port, self.certificates)}")
                flags.append(f"{prefix}key-file={self.certificates / certificates.KEY.name}")
                flags.append(f"{prefix}trusted-ca-file={self.certificates / certificates.AUTHORITY.name}")
                flags.append(f"{prefix}client-cert-auth=true")
        return flags

    def start(self, *extra_flags: str) -> "Member":
        super().start(*extra_flags)
        self.started = time.monotonic()
        return self

    def save_log(self) -> None:
        """Puts the log among the case's logs, if the member writes it elsewhere."""

    def pause(self) -> None:
        self.send_signal(signal.SIGSTOP)

    def erase(self) -> None:
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def restore(self, snapshot: Path, flags: list[str] | None = None) -> None:
        command = [*self.programs.as_user, *self.programs.restore(self.case.engine), str(snapshot)]
        run([*command, *(flags or self.identity_flags())])
