"""One node: its own processes, host name, boot ID, /etc and /var/log, on the network of its member."""

import ctypes
import os
import socket
import subprocess
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import IO

from harness.errors import SetupError
from harness.waiting import require

from .. import network
from ..programs import Programs
from ..sandbox import LOGS, WORK
from ..words import name
from . import ssh

PYTHON = [sys.executable, "-I", "-S"]
CLONE_NEWPID = 0x20000000
# journald must leave the kernel's messages and audit settings to the real machine.
JOURNAL_SETTINGS = "[Journal]\nStorage=persistent\nReadKMsg=no\nAudit=\nRateLimitBurst=0\nForwardToWall=no\n"


class Machine:
    def __init__(self, number: int, programs: Programs, has_journal: bool) -> None:
        self.number = number
        self.name = name(number)
        self.programs = programs
        self.has_journal = has_journal
        self.machine_id = uuid.uuid4().hex
        self.disk = WORK / "nodes" / self.name
        # The node's /var/log, which survives a reboot.
        self.logs = self.disk / "log"
        (self.logs / "journal").mkdir(parents=True)
        self.boot()

    def boot(self) -> None:
        """Returns when sshd and journald listen."""
        namespaces = ["unshare", "--mount", "--uts", "--pid", "--mount-proc", "--kill-child"]
        command = [*network.on_host(self.name), *namespaces, *PYTHON, str(Path(__file__).with_name("init.py"))]
        self.init = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        if not self.init.stdout.readline():
            raise SetupError(f"{self.name} did not boot")
        self.enter = ["nsenter", f"--target={self.init.pid}", "--mount", "--uts", "--net"]
        self.mount()
        self.write("/etc/passwd", ssh.USERS)
        self.write("/etc/shadow", "root:*:19000::::::\n")
        self.write("/etc/machine-id", self.machine_id + "\n")
        with open(LOGS / f"{self.name}-services.log", "ab") as log:
            self.services = [self.spawn(ssh.server_command(self.programs), log)]
            if self.has_journal:
                self.start_journal(log)
        require(self.accepts_ssh, f"sshd on {self.name}")

    def mount(self) -> None:
        boot_id = str(uuid.uuid4())
        boot = self.disk / boot_id
        for folder in ("etc", "work"):
            (boot / folder).mkdir(parents=True)
        (boot / "id").write_text(boot_id + "\n")
        script = f"""
            hostname {self.name}
            mkdir -p /run/sshd /run/systemd /run/log
            mount -t overlay -o lowerdir=/etc,upperdir={boot}/etc,workdir={boot}/work node /etc
            mount --bind {self.logs} /var/log
            mount --bind {boot}/id /proc/sys/kernel/random/boot_id
            mount -t tmpfs node /run/systemd
            mount -t tmpfs node /run/log
        """
        process = self.spawn(["sh", "-ec", script], subprocess.PIPE)
        output = process.communicate()[0].decode()
        if process.returncode:
            raise SetupError(f"the file systems of {self.name} could not be mounted: {output}")

    def start_journal(self, log: IO[bytes]) -> None:
        self.write("/etc/systemd/journald.conf.d/zz-trouble.conf", JOURNAL_SETTINGS)
        # With this file, journald writes to /var/log from its start.
        self.write("/run/systemd/journal/flushed", "")
        self.services.append(self.spawn(["/lib/systemd/systemd-journald"], log))
        require(lambda: "Journal started" in self.journal("--boot"), f"journald on {self.name}")

    def accepts_ssh(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((network.address(self.number), network.SSH_PORT)) == 0

    def write(self, path: str, text: str) -> None:
        file = Path(f"/proc/{self.init.pid}/root{path}")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def spawn(self, command: list[str], output: IO[bytes] | int) -> subprocess.Popen[bytes]:
        """The process is our own child, so signals and exit statuses need no relay, as they would with nsenter."""

        def start() -> subprocess.Popen[bytes]:
            with open(f"/proc/{self.init.pid}/ns/pid_for_children", "rb") as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWPID):
                    raise SetupError(f"{self.name} cannot be entered: {os.strerror(ctypes.get_errno())}")
            streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": subprocess.STDOUT}
            return subprocess.Popen([*self.enter, *command], **streams)

        # setns changes the calling thread for good.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(start).result()

    def log_as_systemd(self, message: str) -> None:
        self.init.stdin.write(message.encode() + b"\n")

    def journal(self, *options: str) -> str:
        """The output of the real journalctl on this node."""
        process = self.spawn(["journalctl", "--no-pager", *options], subprocess.PIPE)
        return process.communicate()[0].decode(errors="replace")

    def cut_power(self) -> None:
        """journald goes first, so that it records nothing about the end of the others."""
        for process in [*reversed(self.services), self.init]:
            process.kill()
            process.wait()
