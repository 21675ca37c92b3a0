"""Applies the faults of a case to its running cluster. cluster.py builds old-data and other-data, by a restore."""

import os
import socket
import ssl
import time
from collections.abc import Callable

from harness.errors import SetupError
from harness.waiting import eventually, require

from . import certificates, incidents, network
from .cases import Fault
from .cluster import Cluster
from .member import Member
from .stall import stall_thread

LAG_ENTRIES = 6500
LAG_BATCH = 250
LARGE_VALUE_BYTES = 50000
RESTART_DELAY_SECONDS = 1
# A certificate is still valid when a member loads it, and then expires, as it does in real life.
SHORT_LIFE_SECONDS = 5
CERTIFICATE_HAS_EXPIRED = 10


def lag(cluster: Cluster, fault: Fault) -> None:
    """The member gets heartbeats and knows its leader, but it cannot append entries."""
    leader = cluster.leader.client
    member = cluster.members[fault["member"]]
    if cluster.case.engine == "etcd":
        # etcd sends heartbeats on their own connection, so they pass the entry that is stuck.
        network.drop_large_packets(member.number)
    else:
        # Our engine sends both on one connection, but it answers heartbeats while its disk is stuck.
        stall_thread(member.pid, f"{member.name}-disk")
    require(lambda: leader.put("large", os.urandom(LARGE_VALUE_BYTES)), "a large write")
    for _ in range(LAG_ENTRIES // LAG_BATCH):
        require(lambda: leader.put_many("lag", LAG_BATCH), "the writes that leave a member behind")
    if member.client.has("lag"):
        raise SetupError("the lagging member caught up")


def no_commit(cluster: Cluster, fault: Fault) -> None:
    """A wrong MTU: the followers get heartbeats, so reads succeed, and one large entry blocks all later ones."""
    for member in cluster.members[1:]:
        network.drop_large_packets(member.number)
    if cluster.leader.client.put("large", os.urandom(LARGE_VALUE_BYTES)):
        raise SetupError("the large write was committed")


def full(cluster: Cluster, fault: Fault) -> None:
    leader = cluster.leader.client

    def fill() -> bool:
        written = all(leader.put("filler", os.urandom(LARGE_VALUE_BYTES)) for _ in range(10))
        return not written and leader.has_alarm()

    require(fill, "the NOSPACE alarm")


def new_cluster(cluster: Cluster, fault: Fault) -> None:
    member = cluster.members[fault["member"]]
    member.erase()
    member.founders = [member]
    # The new cluster has no accounts, and etcd 3.4 refuses an unknown token even then.
    member.client.token = ""
    member.start()
    require(lambda: member.client.delete("absent"), f"{member.name} to found its cluster")


def force_new_cluster(cluster: Cluster, fault: Fault) -> None:
    member = cluster.members[fault["member"]]
    member.kill()
    member.start("--force-new-cluster")
    require(lambda: member.client.peer_urls() == frozenset({member.peer_url}), f"{member.name} to be alone")


def expired(cluster: Cluster, fault: Fault) -> None:
    """Both engines reload certificates while they run. Established connections stay open."""
    members = [cluster.members[number] for number in fault["members"]]
    long_life = certificates.LONG_LIFE_SECONDS
    leaf, intermediate = (long_life, SHORT_LIFE_SECONDS) if "link" in fault else (SHORT_LIFE_SECONDS, long_life)
    for _ in range(3):
        for member in members:
            certificates.issue_for_member(
                member.number, fault["port"], leaf, intermediate if cluster.case.chain else None
            )
        if eventually(lambda: all([has_expired(member, fault["port"]) for member in members]), 20):
            return
    raise SetupError("a member did not load its short-lived certificate")


def has_expired(member: Member, port: str) -> bool:
    """Also true for a member that has stopped itself, because it presents no certificate."""
    if not member.is_running:
        return True
    host = network.address(member.number)
    number = network.PEER_PORT if port == "peer" else network.CLIENT_PORT
    try:
        with socket.create_connection((host, number), 3) as connection:
            certificates.client_context(verify=True).wrap_socket(connection, server_hostname=host).close()
    except ssl.SSLCertVerificationError as error:
        return error.verify_code == CERTIFICATE_HAS_EXPIRED
    except OSError:
        return False
    return False


def links(cluster: Cluster, fault: Fault) -> None:
    network.cut_links(fault["cuts"], fault["level"], fault["how"])


def unreachable(cluster: Cluster, fault: Fault) -> None:
    network.cut_operator(fault["member"], fault["how"])


def down(cluster: Cluster, fault: Fault) -> None:
    cluster.members[fault["member"]].kill()


def hang(cluster: Cluster, fault: Fault) -> None:
    cluster.members[fault["member"]].pause()


def crash_loop(cluster: Cluster, fault: Fault) -> None:
    member = cluster.members[fault["member"]]

    def loop() -> None:
        while not cluster.closing.is_set():
            with member.control:
                member.kill()
                time.sleep(RESTART_DELAY_SECONDS)
                member.start()
            cluster.closing.wait(fault["period_seconds"] - RESTART_DELAY_SECONDS)

    cluster.in_background(loop)


# In the order of application: the first ones need a quorum, and the next ones need running members.
FAULTS: dict[str, Callable[[Cluster, Fault], None]] = {
    "lag": lag,
    "full": full,
    "failed-join": incidents.failed_join,
    "repaired": incidents.repaired,
    "no-commit": no_commit,
    "new-cluster": new_cluster,
    "force-new-cluster": force_new_cluster,
    "expired": expired,
    "links": links,
    "unreachable": unreachable,
    "down": down,
    "hang": hang,
    "crash-loop": crash_loop,
    "split": incidents.split,
    "cut-off": incidents.cut_off,
    "damaged": incidents.damaged,
    "stranger": incidents.stranger,
    "gone": incidents.gone,
    "leak": incidents.leak,
    "foreign-ca": incidents.foreign_ca,
}


def apply_faults(cluster: Cluster) -> None:
    for kind, apply in FAULTS.items():
        for fault in cluster.case.faults_of(kind):
            apply(cluster, fault)
    cluster.broken_since = time.time()
