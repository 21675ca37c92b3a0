"""Calls of etcd's API, in batches whose requests may fail."""

from dataclasses import dataclass

from harness.errors import SetupError
from harness.grpc import Connection
from harness.protobuf import Message, encode
from harness.waiting import SETUP_SECONDS

ALL_KEYS = {1: b"\0", 2: b"\0"}
# Every user has one of these. Root keeps the first.
PASSWORDS = (b"first-password", b"second-password")


@dataclass(frozen=True)
class Call:
    method: str
    request: bytes = b""
    user: bytes = b"root"


def repeated(number: int, items: list[bytes]) -> bytes:
    return b"".join(encode({number: item}) for item in items)


def login(user: bytes, password: bytes) -> Call:
    return Call("Auth/Authenticate", encode({1: user, 2: password}), user=b"")


class Client:
    """A broken connection raises an OSError."""

    def __init__(self, port: int, seconds: float = SETUP_SECONDS) -> None:
        self.port = port
        self.connection = Connection("127.0.0.1", port, None, seconds)
        self.passwords = list(PASSWORDS)
        # Empty while authentication is off.
        self.tokens: dict[bytes, str] = {}

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def send(self, calls: list[Call]) -> list[int]:
        return [self.connection.send(call.method, call.request, self.tokens.get(call.user, "")) for call in calls]

    def batch(self, calls: list[Call]) -> list[Message | None]:
        """Makes the calls concurrently. A call that the server refuses has None."""
        streams = self.send(calls)
        while self.connection.open_streams:
            self.connection.receive_frame()
        bodies = [self.connection.bodies.pop(stream) for stream in streams]
        return [Message(bytes(body[5:])) if body else None for body in bodies]

    def attempt(self, method: str, fields: dict[int, int | bytes] | None = None) -> Message | None:
        return self.batch([Call(method, encode(fields or {}))])[0]

    def require(self, method: str, fields: dict[int, int | bytes] | None = None) -> Message:
        response = self.attempt(method, fields)
        if not response:
            raise SetupError(f"{method} was refused")
        return response

    def log_in(self, users: list[bytes]) -> dict[bytes, bytes]:
        """Replaces the tokens. Returns the password of each user who could log in."""
        tries = [(user, password) for user in users for password in self.passwords]
        responses = self.batch([login(*pair) for pair in tries])
        accepted = {pair: response for pair, response in zip(tries, responses, strict=True) if response}
        self.tokens = {user: response.string(2).decode() for (user, _), response in accepted.items()}
        return dict(accepted.keys())

    def revision(self) -> int:
        return self.require("KV/Range", {1: b"revision"}).message(1).number(3)

    def events(self, first: int, last: int) -> list[Message]:
        """All events from the revision `first` up to at least `last`."""
        events: list[Message] = []
        with Client(self.port) as watcher:
            watcher.tokens = self.tokens
            [stream] = watcher.send([Call("Watch/Watch", encode({1: encode(ALL_KEYS | {3: first})}))])
            body = watcher.connection.bodies[stream]
            while not events or events[-1].message(2).number(3) < last:
                while len(body) < (end := 5 + int.from_bytes(body[1:5], "big")):
                    watcher.connection.receive_frame()
                response = Message(bytes(body[5:end]))
                del body[:end]
                if response.number(4):
                    raise SetupError(f"the watch from revision {first} was cancelled")
                events += response.messages(11)
        return events
