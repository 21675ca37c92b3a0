"""A mock of the kubelets' API: logs, exec and port-forward, with containerd's messages. It runs no container."""

import ctypes
import json
import select
import socket
import ssl
import threading
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import NamedTuple
from urllib.parse import parse_qs, urlsplit

from .spdy import Session

PORT = 10250
NOT_FOUND = (
    'error executing command in container: failed to exec in container: failed to start exec "0": OCI runtime exec '
    'failed: exec failed: unable to start container process: exec: "{}": executable file not found in $PATH: unknown'
)
REFUSED = (
    'error forwarding port {0} to pod 0, uid : failed to execute portforward in network namespace "host": failed to '
    "connect to localhost:{0} inside namespace, IPv4: dial tcp4 127.0.0.1:{0}: connect: connection refused"
)


class Container(NamedTuple):
    # The path of its network namespace.
    network: str
    log: Path
    # The folders of this machine by their paths in the container. Empty: its image has neither a shell nor `cat`.
    mounts: dict[str, Path]


class Forward(NamedTuple):
    """One run of `kubectl port-forward`."""

    pod: str
    port: int
    at: float


class Kubelet(ThreadingHTTPServer):
    """Serves the pods of all nodes."""

    def __init__(self, certificate: Path, key: Path, dictionary: bytes) -> None:
        super().__init__(("", PORT), Request)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.dictionary = dictionary
        self.containers: dict[str, Container] = {}
        self.forwards: list[Forward] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()


def relay(secure: ssl.SSLSocket, plain: socket.socket) -> None:
    """Two threads must not use one TLS socket, so this one copies in both directions until either is closed."""
    with plain, suppress(OSError, ValueError):
        while True:
            for source in [secure] if secure.pending() else select.select([secure, plain], [], [])[0]:
                if not (data := source.recv(65536)):
                    return
                (plain if source is secure else secure).sendall(data)


class Request(BaseHTTPRequestHandler):
    server: Kubelet
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_: object) -> None:
        pass

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        _, action, _, self.pod, *_ = url.path.split("/")
        self.query = parse_qs(url.query)
        self.container = self.server.containers[self.pod]
        self.close_connection = True
        with suppress(OSError):
            {"containerLogs": self.logs, "exec": self.execute, "portForward": self.forward}[action]()

    do_POST = do_GET

    def respond(self, status: int, headers: dict[str, str]) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def logs(self) -> None:
        self.respond(400 if "previous" in self.query else 200, {"Connection": "close"})
        if "previous" in self.query:
            self.wfile.write(b"previous terminated container not found")
            return
        with self.container.log.open("rb") as log:
            self.wfile.write(b"".join(log.readlines()[-int(self.query["tailLines"][0]) :]))
            while "follow" in self.query and not select.select([self.connection], [], [], 0.1)[0]:
                self.wfile.write(log.read())

    def upgrade(self, protocol: str) -> Session:
        self.respond(101, {"Connection": "Upgrade", "Upgrade": "SPDY/3.1", "X-Stream-Protocol-Version": protocol})
        ours, theirs = socket.socketpair()
        threading.Thread(target=relay, args=(self.connection, theirs), daemon=True).start()
        return Session(ours, self.server.dictionary)

    def execute(self) -> None:
        session = self.upgrade("v4.channel.k8s.io")
        streams: dict[str, int] = {}
        for frame in session.frames():
            if frame.headers:
                streams[frame.headers["streamtype"]] = frame.stream
            if frame.headers and streams.keys() == {"error", "stdout", "stderr"}:
                output, status = self.run(*self.query["command"])
                for name, data in {"stdout": output, "stderr": b"", "error": json.dumps(status).encode()}.items():
                    session.send(streams[name], data, is_last=True)

    def run(self, program: str, *arguments: str) -> tuple[bytes, object]:
        if program != "cat" or not self.container.mounts:
            return b"", {"status": "Failure", "message": f"Internal error occurred: {NOT_FOUND.format(program)}"}
        for inside, outside in self.container.mounts.items():
            with suppress(ValueError, OSError):
                return (outside / Path(arguments[0]).relative_to(inside)).read_bytes(), {"status": "Success"}
        details = {"causes": [{"reason": "ExitCode", "message": "1"}]}
        return b"", {"status": "Failure", "reason": "NonZeroExitCode", "details": details}

    def forward(self) -> None:
        session = self.upgrade("portforward.k8s.io")
        # This moves only the request's thread.
        with open(self.container.network) as network:
            if ctypes.CDLL(None).setns(network.fileno(), 0):
                raise RuntimeError(f"cannot enter {self.container.network}")
        errors: dict[str, int] = {}
        targets: dict[int, socket.socket] = {}

        def copy(target: socket.socket, stream: int, error: int) -> None:
            with target, suppress(OSError):
                while data := target.recv(65536):
                    session.send(stream, data)
            session.send(stream, is_last=True)
            session.send(error, is_last=True)

        for stream, headers, data, is_last in session.frames():
            if headers.get("streamtype") == "error":
                if not errors:
                    self.server.forwards.append(Forward(self.pod, int(headers["port"]), time.monotonic()))
                errors[headers["requestid"]] = stream
            elif headers:
                error = errors[headers["requestid"]]
                try:
                    targets[stream] = socket.create_connection(("127.0.0.1", int(headers["port"])))
                    threading.Thread(target=copy, args=(targets[stream], stream, error), daemon=True).start()
                except ConnectionRefusedError:
                    session.send(error, REFUSED.format(headers["port"]).encode(), is_last=True)
                    session.send(stream, is_last=True)
            elif stream in targets:
                with suppress(OSError):
                    targets[stream].sendall(data)
                    if is_last:
                        targets[stream].shutdown(socket.SHUT_WR)
        for target in targets.values():
            with suppress(OSError):
                target.shutdown(socket.SHUT_RDWR)
