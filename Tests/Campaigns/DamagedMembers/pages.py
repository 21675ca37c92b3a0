"""Finds the pages of a sound bbolt or LMDB file, so that damage can aim at them."""

import struct
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .engines import Engine

PAGE_BYTES = 4096
ROOT_TABLE = b""


@dataclass(frozen=True)
class Record:
    key: bytes
    # The place of the value in the file.
    offset: int
    size: int


class Tree:
    """The pages of one commit. Each list is in the order of a walk, so it begins with the top page."""

    # The places of the transaction's number and of the root's page number in a meta page.
    TRANSACTION_OFFSET = 0
    ROOT_OFFSET = 0

    def __init__(self, image: bytes, is_newest: bool = True) -> None:
        self.image = image
        self.meta = (max if is_newest else min)((0, 1), key=lambda page: self.transaction(image, page))
        self.branches: dict[bytes, list[int]] = defaultdict(list)
        self.leaves: dict[bytes, list[int]] = defaultdict(list)
        self.records: dict[bytes, list[Record]] = defaultdict(list)
        # The pages that continue a large record.
        self.continuations: list[int] = []
        self.pages: set[int] = set()
        self.walk(ROOT_TABLE, self.root())

    @classmethod
    def transaction(cls, image: bytes, meta: int) -> int:
        return struct.unpack_from("<Q", image, meta * PAGE_BYTES + cls.TRANSACTION_OFFSET)[0]

    @property
    def revision(self) -> int:
        return max((int.from_bytes(record.key[:8], "big") for record in self.records[b"key"]), default=1)

    def numbers(self, layout: str, offset: int) -> tuple[int, ...]:
        return struct.unpack_from("<" + layout, self.image, offset)

    def root(self) -> int:
        return self.numbers("Q", self.meta * PAGE_BYTES + self.ROOT_OFFSET)[0]

    def visit(self, table: bytes, page: int) -> Iterator[tuple[bytes, int]]:
        """Notes one page, and yields its children with their tables."""
        raise NotImplementedError

    def walk(self, table: bytes, page: int) -> None:
        if page not in self.pages and page < len(self.image) // PAGE_BYTES:
            self.pages.add(page)
            for child in self.visit(table, page):
                self.walk(*child)

    def continue_with(self, pages: range) -> None:
        self.continuations += pages
        self.pages.update(pages)


class BoltTree(Tree):
    TRANSACTION_OFFSET = 64
    ROOT_OFFSET = 32

    def visit(self, table: bytes, page: int) -> Iterator[tuple[bytes, int]]:
        start = page * PAGE_BYTES
        number, flags, count, overflow = self.numbers("QHHI", start)
        # A commit that the kill interrupted may have reused a page of the older tree.
        if number != page:
            return
        self.continue_with(range(page + 1, page + 1 + overflow))
        (self.branches if flags == 1 else self.leaves)[table].append(page)
        for element in range(start + 16, start + 16 + 16 * count, 16):
            if flags == 1:
                yield table, self.numbers("Q", element + 8)[0]
                continue
            is_bucket, distance, key_size, size = self.numbers("IIII", element)
            value = element + distance + key_size
            key = self.image[value - key_size : value]
            if not is_bucket:
                self.records[table].append(Record(key, value, size))
            elif child := self.numbers("Q", value)[0]:
                yield key, child


class LMDBTree(Tree):
    TRANSACTION_OFFSET = 144
    ROOT_OFFSET = 128

    def visit(self, table: bytes, page: int) -> Iterator[tuple[bytes, int]]:
        start = page * PAGE_BYTES
        number, _, flags, lower = self.numbers("QHHH", start)
        if number != page or not flags & 3:
            return
        (self.branches if flags & 1 else self.leaves)[table].append(page)
        for distance in self.numbers(f"{(lower - 16) // 2}H", start + 16):
            size, node_flags, key_size = self.numbers("IHH", start + distance)
            value = start + distance + 8 + key_size
            key = self.image[value - key_size : value]
            if flags & 1:
                yield table, size
            elif node_flags & 2:
                yield key, self.numbers("Q", value + 40)[0]
            elif node_flags & 1:
                first = self.numbers("Q", value)[0]
                self.continue_with(range(first, first + (size + 15) // PAGE_BYTES + 1))
                self.records[table].append(Record(key, first * PAGE_BYTES + 16, size))
            else:
                self.records[table].append(Record(key, value, size))


def tree_type(engine: Engine) -> type[Tree]:
    return BoltTree if engine.is_etcd else LMDBTree


def meta_pages(engine: Engine, directory: Path) -> Tree:
    """A tree that knows only its root and its transaction, so it is cheap for any file."""
    with engine.database(directory).open("rb") as file:
        return tree_type(engine)(file.read(2 * PAGE_BYTES))


def last_transaction(engine: Engine, directory: Path) -> int:
    tree = meta_pages(engine, directory)
    return tree.transaction(tree.image, tree.meta)
