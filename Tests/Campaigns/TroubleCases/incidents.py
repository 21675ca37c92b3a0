"""Applies the faults that operators of etcd meet most often when they arrive late. A case has at most one."""

import resource
import socket
import time

from harness.errors import SetupError
from harness.grpc import Connection
from harness.waiting import POLL_SECONDS, SETUP_SECONDS, eventually, require

from . import certificates, network
from .cases import Fault
from .cluster import Cluster, save_snapshot
from .member import OPEN_FILES, Member
from .sandbox import WORK, precedence

DATABASE = "member/snap/db"
PAGE_BYTES = 4096
META_BYTES = 2 * PAGE_BYTES
# The supervisor's delay before it starts a failed member again.
RETRY_SECONDS = 5
# A handshake takes milliseconds while the member accepts connections.
HANDSHAKE_SECONDS = 2
# `--alerts` reads the last 400 lines of a log.
LATER_LINES = 450
# Each compaction logs at least two lines.
COMPACTIONS_PER_ROUND = 40


def split(cluster: Cluster, fault: Fault) -> None:
    """A restore without the member flags makes each node a cluster of its own, and all have the same IDs."""
    snapshot = WORK / "split.db"
    save_snapshot(cluster.leader, snapshot)
    for member in cluster.members:
        member.erase()
    for member in cluster.members:
        member.restore(snapshot, [f"--data-dir={member.directory}"])
        member.start()
    require(lambda: all(member.client.delete("absent") for member in cluster.members), "the restored members")


def cut_off(cluster: Cluster, fault: Fault) -> None:
    alone = fault["member"]
    others = [member.number for member in cluster.members if member.number != alone]
    cuts = [pair for other in others for pair in ([alone, other], [other, alone])]
    network.cut_links(cuts, "packets", fault["how"])


def gone(cluster: Cluster, fault: Fault) -> None:
    network.unplug(fault["member"])
    cluster.members[fault["member"]].kill()


def stranger(cluster: Cluster, fault: Fault) -> None:
    """A member is replaced. The new one does not join, but bootstraps with another token and so another cluster ID."""
    member = cluster.members[fault["member"]]
    leader = cluster.leader.client
    status = member.client.status(seconds=30)
    if not status:
        raise SetupError(f"{member.name} did not report its ID")
    member.erase()

    def is_listed() -> bool:
        return member.peer_url in (leader.peer_urls() or ())

    require(lambda: leader.remove_member(status.member_id) or not is_listed(), f"{member.name} to be removed")
    require(lambda: leader.add_voter(member.peer_url) or is_listed(), f"{member.name} to be added")
    member.start("--initial-cluster-token=another")
    require(lambda: has_peer_port(member), f"{member.name} to start")


def failed_join(cluster: Cluster, fault: Fault) -> None:
    """A voter is added. It is never started, or it ends because its peer certificate lacks its address."""
    member = cluster.members[fault["member"]]

    def is_listed() -> bool:
        return all(member.peer_url in (founder.client.peer_urls() or ()) for founder in cluster.founders)

    require(lambda: is_listed() or (cluster.leader.client.add_voter(member.peer_url) and is_listed()), "the new voter")
    if fault["how"] == "certificate":
        end = time.time() + certificates.LONG_LIFE_SECONDS
        certificates.issue(certificates.path(member.number, "peer"), [network.LOOPBACK], end)
        member.founders = cluster.voters
        member.start("--initial-cluster-state=existing")
        require(lambda: not member.is_running, f"{member.name} to fail to join")


def foreign_ca(cluster: Cluster, fault: Fault) -> None:
    """A node was set up again with its old data and a new authority, which signs all its certificates."""
    member = cluster.members[fault["member"]]
    member.kill()
    member.certificates = certificates.FOREIGN
    if not member.certificates.exists():
        certificates.create_authority(member.certificates)
    for port in ("client", "peer"):
        certificates.issue_for_member(member.number, port, folder=member.certificates)
    member.start()
    require(lambda: has_peer_port(member), f"{member.name} to start")


def leak(cluster: Cluster, fault: Fault) -> None:
    """A client takes every connection that the advertised port accepts. Each other port has a limit of its own."""
    host = network.address(fault["member"])
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    leaked: list[Connection] = []

    def connect() -> bool:
        try:
            leaked.append(Connection(host, network.CLIENT_PORT, certificates.client_context(False), HANDSHAKE_SECONDS))
        except OSError:
            return False
        return True

    def keep_leaking() -> None:
        while not cluster.closing.is_set():
            if not connect():
                cluster.closing.wait(POLL_SECONDS)
        for connection in leaked:
            connection.close()

    with precedence():
        if not eventually(lambda: not connect() and len(leaked) > OPEN_FILES * 0.8, SETUP_SECONDS, poll_seconds=0):
            raise SetupError(f"the port is not full with {len(leaked)} connections")
    cluster.in_background(keep_leaking)


def has_peer_port(member: Member) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((network.address(member.number), network.PEER_PORT)) == 0


def damaged(cluster: Cluster, fault: Fault) -> None:
    """The member panics at each start, and its supervisor keeps trying."""
    member = cluster.members[fault["member"]]
    crash_on_damage(member, fault["how"])

    def retry() -> None:
        while not cluster.closing.wait(RETRY_SECONDS):
            with member.control:
                member.kill()
                member.start()

    cluster.in_background(retry)


def repaired(cluster: Cluster, fault: Fault) -> None:
    """The member panics once, gets its sound file back, and serves until its log has many ordinary lines."""
    member = cluster.members[fault["member"]]
    sound = crash_on_damage(member, fault["how"])
    (member.directory / DATABASE).write_bytes(sound)
    member.start()
    require(lambda: member.client.put("repaired"), f"{member.name} to serve again")
    enough = count_log_lines(member) + LATER_LINES

    def log_more() -> bool:
        for _ in range(COMPACTIONS_PER_ROUND):
            if not (member.client.put("repaired") and (status := member.client.status())):
                return False
            member.client.compact(status.revision)
        return count_log_lines(member) > enough

    with precedence():
        require(log_more, f"{member.name} to log {LATER_LINES} lines")


def count_log_lines(member: Member) -> int:
    member.save_log()
    return member.log.read_bytes().count(b"\n")


def crash_on_damage(member: Member, how: str) -> bytes:
    """Returns the contents that the db file had before."""
    member.kill()
    database = member.directory / DATABASE
    sound = database.read_bytes()
    database.write_bytes(damage(sound, how))
    member.start()
    require(lambda: not member.is_running, f"{member.name} to fail with its damaged file")
    return sound


def damage(data: bytes, how: str) -> bytes:
    """An empty file is fatal only after a snapshot of Raft. etcd then "failed to recover v3 backend"."""
    if how == "meta":
        return bytes(META_BYTES) + data[META_BYTES:]
    if how == "pages":
        return data[:META_BYTES].ljust(len(data), b"\0")
    return b""
