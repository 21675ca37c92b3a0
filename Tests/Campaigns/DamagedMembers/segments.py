"""Finds the entries in a sound log, so that damage can aim at them."""

import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .engines import Engine

ETCD_ENTRY = b"\x08\x02"
NODE_ENTRY = 3


@dataclass(frozen=True)
class Span:
    path: Path
    start: int
    end: int

    def read(self, path: Path) -> bytes:
        with path.open("rb") as file:
            file.seek(self.start)
            return file.read(self.end - self.start)


def entry_spans(engine: Engine, directory: Path) -> list[Span]:
    return [span for path in engine.segments(directory) for span in spans_in(path, engine.is_etcd)]


def spans_in(path: Path, is_etcd: bool) -> Iterator[Span]:
    with path.open("rb") as file:
        offset = 0
        while len(header := file.read(12)) == 12 and any(header[:8]):
            if is_etcd:
                size = 8 + (int.from_bytes(header[:7], "little") + 7 & ~7)
                is_entry = header[8:10] == ETCD_ENTRY
            else:
                size = 48 + struct.unpack_from("<I", header, 8)[0] & ~7
                is_entry = header[4] == NODE_ENTRY
            if is_entry:
                yield Span(path, offset, offset + size)
            offset = file.seek(offset + size)
