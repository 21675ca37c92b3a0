"""The oracle: the writes that clients have sent, and the keys that a member must have after them."""

import zlib
from collections import defaultdict
from dataclasses import dataclass
from typing import NamedTuple

from DamagedMembers.client import ALL_KEYS, Client

# The keys that one request changes, with their new values. None is a deletion.
Write = dict[bytes, bytes | None]


class FailureError(Exception):
    pass


class LossError(FailureError):
    """A member serves, and does not have writes that were acknowledged."""

    def __init__(self, lost: list[tuple[int, Write]], revision: int) -> None:
        first, write = min(lost, key=lambda pair: pair[0])
        super().__init__(
            f"{len(lost)} acknowledged writes are lost, and the member is at revision {revision}. "
            f"The first had revision {first}: {describe(write)}"
        )
        self.count = len(lost)


class Entry(NamedTuple):
    create_revision: int
    mod_revision: int
    version: int
    value: bytes


class Hash(NamedTuple):
    hash: int
    compact_revision: int


def hash_at(client: Client, revision: int) -> Hash:
    response = client.require("Maintenance/HashKV", {1: revision})
    # The compact revision is -1 before the first compaction.
    return Hash(response.number(2), response.number(3) if response.number(3) < 1 << 63 else 0)


def describe(write: Write) -> str:
    return ", ".join(
        f"delete {key!r}" if value is None else f"put {key!r} ({len(value)} bytes, CRC {zlib.crc32(value):08x})"
        for key, value in write.items()
    )


@dataclass
class Totals:
    acknowledged: int = 0
    unacknowledged: int = 0
    # The unacknowledged writes that took effect.
    applied: int = 0


class History:
    """Writers append to the two lists from their threads. All else needs them stopped."""

    def __init__(self) -> None:
        # The state at the last verification.
        self.revision = 1
        self.keys: dict[bytes, Entry] = {}
        self.hash: Hash | None = None
        # The writes since then.
        self.acknowledged: list[tuple[int, Write]] = []
        self.unacknowledged: list[Write] = []
        # The last compaction that was requested, and the last that was acknowledged.
        self.requested_compaction = 0
        self.acknowledged_compaction = 0
        self.totals = Totals()

    def verify(self, client: Client) -> None:
        """Compares a member with the writes, and makes its state the base for the next ones."""
        revision = client.revision()
        stored = self.read_writes(client, revision)
        if lost := [(number, write) for number, write in self.acknowledged if stored.get(number) != write]:
            raise LossError(lost, revision)
        if revision < self.revision:
            raise FailureError(f"the revision has gone back from {self.revision} to {revision}")
        self.verify_older_history(client)
        self.apply(stored, revision)
        self.verify_keys(client)
        self.totals.acknowledged += len(self.acknowledged)
        self.totals.unacknowledged += len(self.unacknowledged)
        self.totals.applied += revision - self.revision - len(self.acknowledged)
        self.acknowledged = []
        self.unacknowledged = []
        self.revision = revision
        self.hash = hash_at(client, revision)

    def read_writes(self, client: Client, revision: int) -> dict[int, Write]:
        """A watch also shows the writes that later ones have overwritten."""
        stored: dict[int, Write] = defaultdict(dict)
        for event in client.events(self.revision + 1, revision) if revision > self.revision else []:
            pair = event.message(2)
            stored[pair.number(3)][pair.string(1)] = None if event.number(1) else pair.string(5)
        return dict(stored)

    def verify_older_history(self, client: Client) -> None:
        """Only a compaction may change the revisions that were verified before."""
        if not self.hash:
            return
        found = hash_at(client, self.revision)
        if found.compact_revision < self.acknowledged_compaction:
            raise FailureError(f"the acknowledged compaction at {self.acknowledged_compaction} is lost: {found}")
        is_compacted = self.hash.compact_revision < found.compact_revision == self.requested_compaction
        if found != self.hash and not is_compacted:
            raise FailureError(f"the history up to revision {self.revision} has changed from {self.hash} to {found}")

    def apply(self, stored: dict[int, Write], revision: int) -> None:
        acknowledged = dict(self.acknowledged)
        possible = list(self.unacknowledged)
        for number in range(self.revision + 1, revision + 1):
            write = stored.get(number, {})
            if number not in acknowledged:
                if write not in possible:
                    raise FailureError(f"revision {number} is not a write of any client: {describe(write) or 'empty'}")
                possible.remove(write)
            for key, value in write.items():
                old = self.keys.pop(key, Entry(number, 0, 0, b""))
                if value is not None:
                    self.keys[key] = Entry(old.create_revision, number, old.version + 1, value)

    def verify_keys(self, client: Client) -> None:
        found = {
            pair.string(1): Entry(pair.number(2), pair.number(3), pair.number(4), pair.string(5))
            for pair in client.require("KV/Range", ALL_KEYS).messages(2)
        }
        if wrong := sorted(key for key in found.keys() | self.keys.keys() if found.get(key) != self.keys.get(key)):
            key = wrong[0]
            raise FailureError(
                f"{len(wrong)} keys differ from their writes. "
                f"{key!r} is {found.get(key)!r:.120}, and must be {self.keys.get(key)!r:.120}"
            )

    def text(self) -> str:
        lines = [f"verified up to revision {self.revision}"]
        lines += [f"acknowledged at {number}: {describe(write)}" for number, write in self.acknowledged]
        lines += [f"unacknowledged: {describe(write)}" for write in self.unacknowledged]
        return "\n".join(lines) + "\n"
