"""The calls of etcd's API that the campaign makes to one member."""

from dataclasses import dataclass

from harness.grpc import Connection, Refused
from harness.protobuf import Message, encode

from . import certificates, network

PASSWORD = "trouble-password"


@dataclass(frozen=True)
class Status:
    cluster_id: int
    member_id: int
    revision: int
    # 0 if the member does not know a leader.
    leader_id: int
    term: int
    applied_index: int


@dataclass(frozen=True)
class Contents:
    """A member's own copy of the data."""

    revision: int
    # Each entry is an encoded key with its value, revisions and version.
    entries: tuple[bytes, ...]


class Client:
    """A call that fails returns None or False. Calls are thread-safe: each one borrows its own connection."""

    def __init__(self, member: int, tls: bool) -> None:
        self.host = network.address(member)
        self.tls = tls
        self.idle: list[Connection] = []
        # Root's. Empty: the cluster needs no login.
        self.token = ""

    def call(self, method: str, requests: list[bytes], seconds: float = 5, verify: bool = False) -> list[Message]:
        """Returns no messages on failure. With `verify`, it connects anew and checks the certificate."""
        try:
            return self.attempt(method, requests, seconds, verify, self.token)
        except Refused:
            # A member forgets its tokens when it restarts.
            if not self.token or not self.log_in(seconds):
                return []
        try:
            return self.attempt(method, requests, seconds, verify, self.token)
        except Refused:
            return []

    def log_in(self, seconds: float = 5) -> bool:
        try:
            responses = self.attempt("Auth/Authenticate", [encode({1: b"root", 2: PASSWORD.encode()})], seconds)
        except Refused:
            return False
        for response in responses:
            self.token = response.string(2).decode()
        return bool(responses)

    def enable_authentication(self) -> bool:
        """Adds the users root and plain, and logs in. A step that an earlier try has done is refused."""
        for user in (b"root", b"plain"):
            self.call("Auth/RoleAdd", [encode({1: user})])
            self.call("Auth/UserAdd", [encode({1: user, 2: PASSWORD.encode()})])
            self.call("Auth/UserGrantRole", [encode({1: user, 2: user})])
        self.call("Auth/RoleGrantPermission", [encode({1: b"plain", 2: encode({2: b"data/", 3: b"data0"})})])
        self.call("Auth/AuthEnable", [b""])
        return self.log_in()

    def attempt(
        self, method: str, requests: list[bytes], seconds: float, verify: bool = False, token: str = ""
    ) -> list[Message]:
        """Raises Refused if the server answers with an error."""
        connection = None if verify else self.borrow()
        reused = connection is not None
        try:
            context = certificates.client_context(verify) if self.tls else None
            connection = connection or Connection(self.host, network.CLIENT_PORT, context, seconds)
            connection.socket.settimeout(seconds)
            responses = connection.call(method, requests, token)
        except OSError as error:
            if connection:
                connection.close()
            if isinstance(error, Refused):
                raise
            # An idle connection may belong to an earlier process of this member.
            stale = reused and isinstance(error, ConnectionError)
            return self.attempt(method, requests, seconds, token=token) if stale else []
        if verify:
            connection.close()
        else:
            self.idle.append(connection)
        return [Message(response) for response in responses]

    def borrow(self) -> Connection | None:
        try:
            return self.idle.pop()
        except IndexError:
            return None

    def put(self, key: str, value: bytes = b"1", seconds: float = 3, verify: bool = False) -> bool:
        return bool(self.call("KV/Put", [encode({1: key.encode(), 2: value})], seconds, verify))

    def put_many(self, key: str, count: int) -> bool:
        return bool(self.call("KV/Put", [encode({1: key.encode(), 2: b"1"})] * count, 20))

    def delete(self, key: str, seconds: float = 3, verify: bool = False) -> bool:
        return bool(self.call("KV/DeleteRange", [encode({1: key.encode()})], seconds, verify))

    def compact(self, revision: int) -> bool:
        """Returns when this member has finished the compaction."""
        return bool(self.call("KV/Compact", [encode({1: revision, 2: True})]))

    def has(self, key: str) -> bool:
        """Reads from the member's own copy, which learners allow too."""
        responses = self.call("KV/Range", [encode({1: key.encode(), 7: True})], 3)
        return any(response.messages(2) for response in responses)

    def contents(self) -> Contents | None:
        for response in self.call("KV/Range", [encode({1: b"\0", 2: b"\0", 7: True})]):
            return Contents(response.message(1).number(3), tuple(response.strings.get(2, [])))
        return None

    def status(self, seconds: float = 3) -> Status | None:
        for response in self.call("Maintenance/Status", [b""], seconds):
            header = response.message(1)
            identity = (header.number(1), header.number(2))
            return Status(*identity, header.number(3), response.number(4), response.number(6), response.number(7))
        return None

    def peer_urls(self) -> frozenset[str] | None:
        """The member list, as this member knows it. Learners refuse the call."""
        for response in self.call("Cluster/MemberList", [b""], 3):
            return frozenset(member.string(3).decode() for member in response.messages(2))
        return None

    def has_alarm(self) -> bool:
        return any(response.messages(2) for response in self.call("Maintenance/Alarm", [b""]))

    def add_learner(self, peer_url: str) -> bool:
        return bool(self.call("Cluster/MemberAdd", [encode({1: peer_url.encode(), 2: True})]))

    def add_voter(self, peer_url: str) -> bool:
        return bool(self.call("Cluster/MemberAdd", [encode({1: peer_url.encode()})]))

    def remove_member(self, member_id: int) -> bool:
        return bool(self.call("Cluster/MemberRemove", [encode({1: member_id})]))

    def move_leader(self, member_id: int) -> bool:
        return bool(self.call("Maintenance/MoveLeader", [encode({1: member_id})]))

    def snapshot(self) -> bytes:
        return b"".join(response.string(3) for response in self.call("Maintenance/Snapshot", [b""], 30))
