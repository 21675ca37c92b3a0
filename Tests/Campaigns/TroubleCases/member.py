"""The process of one member."""

import shutil
import signal
import subprocess
import threading
import time
from pathlib import Path

from . import certificates, network
from .cases import Case
from .client import Client
from .programs import Programs, run
from .sandbox import DATA, LOGS
from .words import name

# The quota in cases with the fault "full".
SMALL_QUOTA_BYTES = 3 << 20
# With the fault "damaged", the initial data must cause a snapshot. Otherwise etcd rebuilds an empty file from its WAL.
SMALL_SNAPSHOT_COUNT = 20


class Member:
    def __init__(self, number: int, case: Case, programs: Programs) -> None:
        self.number = number
        self.name = name(number)
        self.case = case
        self.programs = programs
        self.client = Client(number, case.tls)
        scheme = "https" if case.tls else "http"
        self.client_url = f"{scheme}://{network.address(number)}:{network.CLIENT_PORT}"
        self.peer_url = f"{scheme}://{network.address(number)}:{network.PEER_PORT}"
        self.directory = DATA / self.name
        self.founders: list[Member] = [self]
        self.process: subprocess.Popen[bytes] | None = None
        self.started = 0.0
        # The crash loop and the judge hold this lock while they keep the member down.
        self.control = threading.Lock()

    @property
    def is_running(self) -> bool:
        return self.pid != 0

    @property
    def pid(self) -> int:
        """0 if the member is not running."""
        process = self.process
        return process.pid if process and process.poll() is None else 0

    def identity_flags(self) -> list[str]:
        founders = ",".join(f"{member.name}={member.peer_url}" for member in self.founders)
        return [
            f"--name={self.name}",
            f"--data-dir={self.directory}",
            f"--initial-advertise-peer-urls={self.peer_url}",
            f"--initial-cluster={founders}",
        ]

    def server_flags(self) -> list[str]:
        flags = [
            f"--listen-client-urls={self.client_url}",
            f"--advertise-client-urls={self.client_url}",
            f"--listen-peer-urls={self.peer_url}",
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
                flags.append(f"{prefix}cert-file={certificates.path(self.number, port)}")
                flags.append(f"{prefix}key-file={certificates.KEY}")
                flags.append(f"{prefix}trusted-ca-file={certificates.AUTHORITY}")
                flags.append(f"{prefix}client-cert-auth=true")
        return flags

    def start(self, *extra_flags: str) -> None:
        self.process = self.launch([*self.identity_flags(), *self.server_flags(), *extra_flags])
        self.started = time.monotonic()

    def launch(self, flags: list[str]) -> subprocess.Popen[bytes]:
        prefix = [*network.on_host(self.name), *self.programs.as_user]
        command = [*prefix, *self.programs.server(self.case.engine), *flags]
        with open(LOGS / f"{self.name}.log", "ab") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def save_log(self) -> None:
        """Puts the log among the case's logs, if the member writes it elsewhere."""

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def pause(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGSTOP)

    def erase(self) -> None:
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def restore(self, snapshot: Path, flags: list[str] | None = None) -> None:
        command = [*self.programs.as_user, *self.programs.restore(self.case.engine), str(snapshot)]
        run([*command, *(flags or self.identity_flags())])
