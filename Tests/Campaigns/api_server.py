"""A kube-apiserver on 127.0.0.1, without the other parts of Kubernetes."""

import json
import ssl
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http.client import HTTPResponse
from pathlib import Path

from harness.ports import free_ports
from harness.waiting import require

TOKEN = "secret"
UNVERIFIED = ssl._create_unverified_context()


@dataclass(frozen=True)
class APIServer:
    port: int
    log: Path

    def open(self, method: str, path: str, body: object = None, timeout_seconds: float | None = 60) -> HTTPResponse:
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}{path}", data, headers, method=method)
        response: HTTPResponse = urllib.request.urlopen(request, timeout=timeout_seconds, context=UNVERIFIED)
        return response

    def read(self, path: str) -> bytes | None:
        """Returns None if the request fails."""
        try:
            with self.open("GET", path, timeout_seconds=5) as response:
                return response.read()
        except OSError:
            return None


@contextmanager
def api_server(program: str, endpoints: list[str], *more_flags: str, log: Path | None = None) -> Iterator[APIServer]:
    with tempfile.TemporaryDirectory() as folder:
        server = APIServer(free_ports(1)[0], log or Path(folder) / "log")
        key = f"{folder}/key.pem"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        tokens = Path(folder) / "tokens"
        tokens.write_text(f"{TOKEN},admin,admin,system:masters\n")
        flags = {
            "etcd-servers": ",".join(endpoint if "://" in endpoint else f"http://{endpoint}" for endpoint in endpoints),
            "cert-dir": folder,
            "bind-address": "127.0.0.1",
            "advertise-address": "127.0.0.1",
            "endpoint-reconciler-type": "none",
            "secure-port": server.port,
            "service-account-key-file": key,
            "service-account-signing-key-file": key,
            "service-account-issuer": "https://localhost",
            "service-cluster-ip-range": "10.0.0.0/24",
            "token-auth-file": tokens,
        }
        command = [program, *(f"--{name}={value}" for name, value in flags.items()), *more_flags]
        with server.log.open("w") as output, subprocess.Popen(command, stderr=output) as process:
            try:
                require(lambda: process.poll() is not None or server.read("/readyz"), "the API server", 180)
                if process.returncode is not None:
                    sys.exit(f"the API server exited at its start:\n{server.log.read_text()[-1000:]}")
                yield server
            finally:
                process.kill()
