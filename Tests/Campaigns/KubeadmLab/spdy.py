"""The server's side of SPDY/3, as far as Kubernetes uses it: streams without flow control."""

import mmap
import socket
import struct
import threading
import zlib
from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

SYN_STREAM, SYN_REPLY, RST_STREAM, PING, GOAWAY = 1, 2, 3, 6, 7
CONTROL = 0x8003 << 16
FIN = 1
DICTIONARY_BYTES = 1423


def header_dictionary(go_program: str) -> bytes:
    """Returns the protocol's zlib dictionary, which kubectl contains."""
    with open(go_program, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as program:
        start = program.find(b"\0\0\0\7options\0\0\0\4head")
        assert start >= 0, f"{go_program} does not have SPDY"
        return program[start : start + DICTIONARY_BYTES]


class Frame(NamedTuple):
    stream: int
    # Only the first frame of a stream has them.
    headers: dict[str, str]
    data: bytes
    is_last: bool


class Session:
    """One thread reads `frames`. Any thread may send."""

    def __init__(self, connection: socket.socket, dictionary: bytes) -> None:
        self.connection = connection
        self.inflater = zlib.decompressobj(zdict=dictionary)
        self.deflater = zlib.compressobj(zdict=dictionary)
        self.lock = threading.Lock()

    def send(self, stream: int, data: bytes = b"", is_last: bool = False) -> None:
        with self.lock, suppress(OSError):
            self.connection.sendall(struct.pack(">II", stream, is_last << 24 | len(data)) + data)

    def frames(self) -> Iterator[Frame]:
        """Accepts every stream, and ends with the connection."""
        with suppress(OSError), self.connection.makefile("rb") as reader:
            while len(head := reader.read(8)) == 8:
                kind, size = struct.unpack(">II", head)
                is_last = bool(size >> 24 & FIN)
                body = reader.read(size & 0xFFFFFF)
                stream = int.from_bytes(body[:4])
                if kind < CONTROL:
                    yield Frame(kind, {}, body, is_last)
                elif kind == CONTROL | SYN_STREAM:
                    no_headers = self.deflater.compress(bytes(4)) + self.deflater.flush(zlib.Z_SYNC_FLUSH)
                    self.send(CONTROL | SYN_REPLY, body[:4] + no_headers)
                    yield Frame(stream, self.headers(body[10:]), b"", is_last)
                elif kind == CONTROL | RST_STREAM:
                    yield Frame(stream, {}, b"", is_last=True)
                elif kind == CONTROL | PING:
                    self.send(kind, body)
                elif kind == CONTROL | GOAWAY:
                    return

    def headers(self, block: bytes) -> dict[str, str]:
        rest = self.inflater.decompress(block)[4:]
        texts = []
        while rest:
            end = 4 + int.from_bytes(rest[:4])
            texts.append(rest[4:end].decode())
            rest = rest[end:]
        return dict(zip(texts[::2], texts[1::2], strict=True))
