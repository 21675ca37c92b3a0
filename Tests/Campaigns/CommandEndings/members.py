"""Three members of a real etcd on 127.0.0.1, and their faults."""

import json
import signal
import ssl
import subprocess
import threading
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from CertificateSets.programs import ENVIRONMENT
from NodeLayouts.certificates import Authority
from NodeLayouts.node import wait
from ports import free_ports

from .cases import MEMBER_COUNT
from .relay import Relay

# The allocator is confined to one thread, and each case has a thread.
PORTS_LOCK = threading.Lock()


def take_ports(count: int) -> list[int]:
    with PORTS_LOCK:
        return free_ports(count)


class Members:
    """`cleanup` ends the processes."""

    def __init__(self, etcd: str, folder: Path, has_tls: bool, cleanup: ExitStack) -> None:
        self.folder = folder
        self.cleanup = cleanup
        self.ports = take_ports(MEMBER_COUNT)
        self.urls = [f"{'https' if has_tls else 'http'}://127.0.0.1:{port}" for port in self.ports]
        self.logs = [folder / f"n{index}.log" for index in range(MEMBER_COUNT)]
        self.client_flags: list[str] = []
        self.context: ssl.SSLContext | None = None
        tls_flags = self._issue_certificates() if has_tls else []
        peers = [f"http://127.0.0.1:{port}" for port in take_ports(MEMBER_COUNT)]
        self.flags = [self._flags(index, peers) + tls_flags for index in range(MEMBER_COUNT)]
        self.processes = [self._start(etcd, index) for index in range(MEMBER_COUNT)]
        wait("healthy cluster", lambda: all(map(self._is_healthy, self.urls)))

    def _issue_certificates(self) -> list[str]:
        """The files have kubeadm's names, so the tunnels find the client's pair. Returns etcd's flags."""
        authority = Authority(f"{self.folder}/ca.crt", self.folder / "ca.key")
        server = f"{self.folder}/server"
        client = f"{self.folder}/healthcheck-client"
        authority.server(server, "IP:127.0.0.1", is_client=True)
        self.client_flags = authority.client(client)
        self.context = ssl.create_default_context(cafile=authority.certificate)
        self.context.load_cert_chain(f"{client}.crt", f"{client}.key")
        pair = [f"--cert-file={server}.crt", f"--key-file={server}.key"]
        return [*pair, f"--trusted-ca-file={authority.certificate}", "--client-cert-auth=true"]

    def _flags(self, index: int, peers: list[str]) -> list[str]:
        return [
            f"--name=n{index}",
            f"--data-dir={self.folder}/n{index}.etcd",
            f"--listen-client-urls={self.urls[index]}",
            f"--advertise-client-urls={self.urls[index]}",
            f"--listen-peer-urls={peers[index]}",
            f"--initial-advertise-peer-urls={peers[index]}",
            "--initial-cluster=" + ",".join(f"n{number}={url}" for number, url in enumerate(peers)),
            "--unsafe-no-fsync",
        ]

    def _start(self, etcd: str, index: int) -> subprocess.Popen[bytes]:
        with self.logs[index].open("wb") as log:
            process = subprocess.Popen([etcd, *self.flags[index]], stdout=log, stderr=log, env=ENVIRONMENT)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def _is_healthy(self, url: str) -> bool:
        without_proxy = urllib.request.ProxyHandler({})
        opener = urllib.request.build_opener(without_proxy, urllib.request.HTTPSHandler(context=self.context))
        try:
            with opener.open(f"{url}/health", timeout=5) as response:
                return json.load(response)["health"] == "true"
        except OSError:
            return False

    def pod(self, index: int) -> dict[str, object]:
        """The member as a static pod, for its manifest and for kubectl."""
        return {
            "kind": "Pod",
            "metadata": {"name": f"etcd-n{index}", "namespace": "kube-system"},
            "spec": {"containers": [{"name": "etcd", "command": ["etcd", *self.flags[index]]}]},
            "status": {"phase": "Running"},
        }

    def inject(self, fault: str, index: int) -> None:
        process = self.processes[index]
        if fault == "hung":
            process.send_signal(signal.SIGSTOP)
            return
        process.kill()
        process.wait()
        if fault == "refusing":
            self.cleanup.enter_context(Relay(self.ports[index], target_port=None))
