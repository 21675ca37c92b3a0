"""The service of subject.go on python-etcd3, which has one endpoint for each client. See Tests/Campaigns/judge."""

import itertools
import os
import queue
import sys
import threading
import time
import uuid
from collections.abc import Callable
from contextlib import suppress

import etcd3
from etcd3.exceptions import RevisionCompactedError
from etcd3.watch import WatchResponse

BUG = sys.argv[1]
ENDPOINTS = os.environ["ETCDCTL_ENDPOINTS"].split(",")
CALL_SECONDS = 2
PAUSE_SECONDS = 0.1
LEASE_SECONDS = 5
# No error may lead these bugs to a second read, which would cure them.
READS_ONCE = BUG in ("gives-up-at-compaction", "trusts-revisions", "watches-from-now")


def connect(endpoint: str) -> etcd3.Etcd3Client:
    host, port = endpoint.removeprefix("https://").rsplit(":", 1)
    names = {"user": "USER", "password": "PASSWORD", "ca_cert": "CACERT", "cert_cert": "CERT", "cert_key": "KEY"}
    access = {argument: os.environ.get("ETCDCTL_" + name) for argument, name in names.items()}
    # Clients would share one connection, with its pauses between attempts.
    options = [("grpc.use_local_subchannel_pool", 1)]
    return etcd3.client(host, int(port), timeout=CALL_SECONDS, grpc_options=options, **access)


def forever(work: Callable[[etcd3.Etcd3Client], None]) -> None:
    """Runs the work again after each error, with a new client on the next endpoint."""
    client = None
    for endpoint in itertools.cycle(ENDPOINTS):
        try:
            client = client or connect(endpoint)
            work(client)
        except Exception as error:
            print(work.__name__, repr(error)[:200], flush=True)
        if client and BUG != "one-login":
            client.close()
            client = None
        time.sleep(PAUSE_SECONDS)


def hang() -> None:
    threading.Event().wait()


class Follower:
    has_read = False
    # The last revision that it has seen.
    known = 0

    def follow(self, client: etcd3.Etcd3Client) -> None:
        if not self.has_read or not READS_ONCE:
            self.known = client.get_prefix_response("/config/").header.revision
        start = None if self.has_read and BUG == "watches-from-now" else self.known + 1
        self.has_read = True
        try:
            self.watch(client, start)
        except RevisionCompactedError:
            if BUG == "gives-up-at-compaction":
                hang()
            raise

    def watch(self, client: etcd3.Etcd3Client, start: int | None) -> None:
        answers: queue.Queue[WatchResponse | Exception] = queue.Queue()
        client.add_watch_prefix_callback("/config/", answers.put, start_revision=start)
        while True:
            try:
                answer = answers.get(timeout=1)
            except queue.Empty:
                self.probe(client)
                continue
            if isinstance(answer, Exception):
                raise answer
            self.known = answer.header.revision

    def probe(self, client: etcd3.Etcd3Client) -> None:
        """A linearizable read fails on a member that hangs or is cut off, and shows a revision that went back."""
        if BUG in ("no-pings", "trusts-revisions"):
            return
        if BUG == "no-leader-needed":
            # A slow answer would move the watch to another member, which would cure the bug.
            with suppress(Exception):
                client.get_response("/probe", serializable=True)
        elif client.get_response("/probe").header.revision < self.known:
            raise RuntimeError("the revision went back")


def is_renewed(lease: etcd3.Lease) -> bool:
    return bool(lease.refresh()[0].TTL > 0)


def register(client: etcd3.Etcd3Client) -> None:
    lease = client.lease(LEASE_SECONDS)
    client.put("/services/orders/a", "up", lease)
    # An error would lead to a second registration, which would cure the bug.
    while BUG == "registers-once":
        with suppress(Exception):
            lease.refresh()
        time.sleep(1)
    while is_renewed(lease):
        time.sleep(1)


def work_without_fence(client: etcd3.Etcd3Client, lease: etcd3.Lease) -> None:
    """Completes one more job after the end of its lease, so the bug shows wherever a pause has stopped it."""
    for job in itertools.count():
        with suppress(Exception):
            is_last = not is_renewed(lease)
            client.put("/jobs/last", str(job))
            if is_last:
                return
        time.sleep(5 * PAUSE_SECONDS)


def work_under_lock(client: etcd3.Etcd3Client) -> None:
    steps, owner = client.transactions, uuid.uuid4().hex
    lease = client.lease(LEASE_SECONDS)
    while not client.transaction([steps.create("/locks/jobs") == 0], [steps.put("/locks/jobs", owner, lease)], [])[0]:
        if not is_renewed(lease):
            return
        time.sleep(5 * PAUSE_SECONDS)
    if BUG == "unfenced":
        return work_without_fence(client, lease)
    fence = [steps.value("/locks/jobs") == owner]
    for job in itertools.count():
        if not is_renewed(lease):
            return
        time.sleep(5 * PAUSE_SECONDS)
        if not client.transaction(fence, [steps.put("/jobs/last", str(job))], [])[0]:
            return


class Orders:
    number = time.time_ns() // 1_000

    def take(self, client: etcd3.Etcd3Client) -> None:
        while True:
            key, steps = f"/orders/{self.number}", client.transactions
            is_new = [] if BUG == "repeats-writes" else [steps.create(key) == 0]
            try:
                client.transaction(is_new, [steps.put(key, f"order {self.number}")], [])
            except Exception as error:
                if BUG == "ends-at-error" or BUG == "ends-at-quota" and "space exceeded" in str(error):
                    print("order:", repr(error), flush=True)
                    os._exit(1)
                if BUG == "stops-at-error":
                    hang()
                raise
            self.number += 1
            time.sleep(PAUSE_SECONDS)


def main() -> None:
    if BUG == "needs-cluster-at-start":
        connect(ENDPOINTS[0]).get("/probe")
    for work in [Follower().follow, register, work_under_lock]:
        threading.Thread(target=forever, args=(work,), daemon=True).start()
    forever(Orders().take)


main()
