"""One caller's request to one port, and whether it is admitted."""

import http.client
import socket
import ssl
import warnings
from contextlib import ExitStack
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from CertificateSets.clients import TIMEOUT_S, in_time, probe_context
from CertificateSets.verdict import Answer, Verdict
from harness.grpc import PREFACE, frame, with_length
from harness.protobuf import field

from . import cast

ALL_SUITES = "ALL:COMPLEMENTOFALL:@SECLEVEL=0"
# etcd closes a peer's connection that is silent for 5 s.
REFUSAL_LIMIT_S = 4
DATA, HEADERS, RESET, SETTINGS, GOAWAY = 0, 1, 3, 4, 7
# A linearizable read has a time limit in the server.
SERIALIZABLE_RANGE = field(1, b"key") + b"\x38\x01"

warnings.filterwarnings("ignore", "ssl.TLSVersion", DeprecationWarning)


@dataclass(frozen=True)
class Port:
    # `client`, `client-http`, `metrics` or `peer`, as in --listen-client-urls.
    role: str
    scheme: str
    host: str
    number: int

    @property
    def url(self) -> str:
        return f"{self.scheme}://{self.host}:{self.number}"

    @property
    def has_tls(self) -> bool:
        return self.scheme in ("https", "unixs")


@dataclass(frozen=True)
class Probe:
    port: Port
    # `gRPC`, `gateway` or `GET`.
    request: str
    # A holder in cast.py, `anonymous` for TLS without a certificate, or `plain` for no TLS.
    caller: str
    address: str = "127.0.0.1"
    # The only version of TLS that the caller offers, or its only cipher suite of TLS 1.2.
    offer: str = ""
    host: str = "localhost"
    # With an origin, the caller is admitted if a browser may read the answer.
    origin: str = ""
    # Whether it offers the TLS session of its previous connection.
    resumes: bool = False

    def __str__(self) -> str:
        extras = [f"{name}={value!r}" for name, value in vars(self).items() if value != getattr(Probe, name, value)]
        return " ".join([f"{self.caller}: {self.request} to {self.port.role} {self.port.url}", *extras])


def limit_offer(context: ssl.SSLContext, offer: str) -> None:
    if offer.startswith("TLSv"):
        context.minimum_version = context.maximum_version = ssl.TLSVersion[offer]
    elif offer:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(f"{offer}:@SECLEVEL=0")


@cache
def suites() -> list[str]:
    """The suites of TLS 1.2 that OpenSSL has, except those that need a shared secret or a DSA key."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.set_ciphers("!PSK:!SRP:!DSS:" + ALL_SUITES)
    return [suite["name"] for suite in context.get_ciphers() if suite["protocol"] != "TLSv1.3"]


@cache
def client_context(caller: str, offer: str, protocol: str) -> ssl.SSLContext:
    context = probe_context(*cast.FILES.get(caller, ("", "")), allows_tls13=True)
    context.set_alpn_protocols([protocol])
    limit_offer(context, offer)
    return context


class Caller:
    """Runs probes against the server in `folder`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        # A session needs its own context, and two threads can each get one from the cache.
        self.sessions: dict[Probe, tuple[ssl.SSLContext, ssl.SSLSession | None]] = {}

    def run(self, probe: Probe, method: str = "KV/Range", message: bytes = SERIALIZABLE_RANGE) -> Verdict:
        return in_time(lambda: self.run_once(probe, method, message), REFUSAL_LIMIT_S)

    def run_once(self, probe: Probe, method: str, message: bytes) -> Verdict:
        try:
            with ExitStack() as stack:
                connection = self.connect(probe, stack)
                refusal = call(connection, method, message) if probe.request == "gRPC" else request(connection, probe)
                if probe.resumes and not refusal and isinstance(connection, ssl.SSLSocket):
                    self.sessions[probe] = (connection.context, connection.session)
                return Verdict(Answer.REFUSES, refusal) if refusal else Verdict(Answer.ACCEPTS)
        except TimeoutError as error:
            return Verdict(Answer.UNDECIDED, str(error))
        except (OSError, http.client.HTTPException) as error:
            return Verdict(Answer.REFUSES, str(error))

    def connect(self, probe: Probe, stack: ExitStack) -> socket.socket:
        port = probe.port
        if port.scheme.startswith("unix"):
            connection = stack.enter_context(socket.socket(socket.AF_UNIX))
            connection.settimeout(TIMEOUT_S)
            connection.connect(str(self.folder / f"{port.host}:{port.number}"))
        else:
            connection = stack.enter_context(socket.create_connection((probe.address, port.number), TIMEOUT_S))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if probe.caller == "plain":
            return connection
        context = client_context(probe.caller, probe.offer, "h2" if probe.request == "gRPC" else "http/1.1")
        context, session = self.sessions.get(probe, (context, None))
        return stack.enter_context(context.wrap_socket(connection, session=session))


def request(connection: socket.socket, probe: Probe) -> str:
    """Returns the refusal, or nothing."""
    line, body = "GET /metrics" if probe.port.role == "metrics" else "GET /version", ""
    if probe.request == "gateway":
        line, body = "POST /v3/kv/range", '{"key":"a2V5","serializable":true}'
    headers = [f"Host: {probe.host}", f"Content-Length: {len(body)}"]
    headers += [f"Origin: {probe.origin}"] if probe.origin else []
    connection.sendall("\r\n".join([f"{line} HTTP/1.1", *headers, "", body]).encode())
    with http.client.HTTPResponse(connection) as response:
        response.begin()
    if probe.origin and response.getheader("Access-Control-Allow-Origin") not in ("*", probe.origin):
        return "the origin is not allowed"
    # etcd's gateway dials its own port, and answers 503 if that fails. The caller has passed every guard by then.
    return "" if response.status in (200, 503) else f"status {response.status}"


def call(connection: socket.socket, method: str, message: bytes) -> str:
    """A unary call of gRPC. Returns the refusal, or nothing. Only a call that succeeds has a message in its answer."""
    scheme = "https" if isinstance(connection, ssl.SSLSocket) else "http"
    headers = {":method": "POST", ":scheme": scheme, ":path": f"/etcdserverpb.{method}", ":authority": "localhost"}
    headers |= {"content-type": "application/grpc", "te": "trailers"}
    literals = "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in headers.items())
    opening = PREFACE + frame(SETTINGS, 0, 0, b"")
    connection.sendall(opening + frame(HEADERS, 4, 1, literals.encode()) + frame(DATA, 1, 1, with_length(message)))
    with connection.makefile("rb") as answer:
        while len(head := answer.read(9)) == 9 and head[0] == 0:
            kind, flags, payload = head[3], head[4], answer.read(int.from_bytes(head[:3]))
            if kind == DATA and payload.startswith(b"\0"):
                return ""
            if kind in (RESET, GOAWAY) or (kind in (DATA, HEADERS) and flags & 1):
                return "the call failed"
    return "no answer in HTTP/2"
