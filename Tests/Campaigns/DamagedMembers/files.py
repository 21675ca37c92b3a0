"""Copies and compares data directories. Their logs are mostly preallocated space, so all of this skips holes."""

import errno
import hashlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

BLOCK_BYTES = 1 << 16
ZEROS = bytes(BLOCK_BYTES)


def copy(source: Path, target: Path) -> Path:
    subprocess.run(["cp", "--archive", "--sparse=always", "--no-target-directory", source, target], check=True)
    return target


def overwrite(path: Path, offset: int, data: bytes) -> None:
    with path.open("r+b") as file:
        file.seek(offset)
        file.write(data)


def blocks(path: Path) -> Iterator[tuple[int, bytes]]:
    """The blocks that are not all zeros, with their offsets."""
    with path.open("rb", buffering=0) as file:
        offset = 0
        while True:
            try:
                offset = os.lseek(file.fileno(), offset, os.SEEK_DATA) // BLOCK_BYTES * BLOCK_BYTES
            except OSError as error:
                if error.errno == errno.ENXIO:
                    return
                raise
            block = os.pread(file.fileno(), BLOCK_BYTES, offset)
            if block != ZEROS[: len(block)]:
                yield offset, block
            offset += BLOCK_BYTES


def fingerprint(directory: Path) -> bytes:
    """Changes with any name, byte, mode or time of modification."""
    digest = hashlib.sha1()
    for path in sorted([directory, *directory.rglob("*")]):
        status = path.stat()
        digest.update(repr((path, status.st_size, status.st_mode, status.st_mtime_ns)).encode())
        for offset, block in blocks(path) if path.is_file() else ():
            digest.update(offset.to_bytes(8, "big") + block)
    return digest.digest()
