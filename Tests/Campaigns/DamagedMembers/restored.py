"""Restores a file with etcd's own tool, and reads it through real etcd."""

import tempfile
from dataclasses import dataclass
from pathlib import Path

from harness.errors import SetupError
from harness.waiting import SETUP_SECONDS

from .client import Call, Client, login
from .engines import Engine
from .server import Server
from .state import Keys, Tables, read_keys, read_tables


@dataclass
class Restored:
    # Empty if etcd has served the file.
    failure: str = ""
    keys: Keys | None = None
    tables: Tables | None = None


def read_file(
    etcd: Engine, file: Path, *flags: str, revision: int = 0, seconds: float = SETUP_SECONDS, root_password: bytes = b""
) -> Restored:
    """Reads the keys at `revision` if the file has it, and else the newest."""
    with tempfile.TemporaryDirectory() as folder, Server(etcd, Path(folder, "restored")) as server:
        if not server.restore(file, *flags):
            return Restored("restore fails")
        probes = [Call("Cluster/MemberList"), login(b"root", root_password)]
        if not server.start().comes_up(seconds, lambda: server.answers(*probes) or server.serves()):
            return Restored("etcd does not start")
        try:
            with Client(server.port, seconds) as client:
                if root_password:
                    client.passwords.append(root_password)
                tables = read_tables(client)
                has_revision = client.attempt("KV/Range", {1: b"any", 4: revision})
                return Restored("", read_keys(client, revision if has_revision else 0), tables)
        except (OSError, SetupError, ValueError) as error:
            return Restored(f"etcd does not answer: {error}")


def share_of_values(found: Keys | None, expected: Keys) -> float:
    """The share of the expected keys that are there with the right value."""
    found = found or {}
    right = sum(key in found and found[key].value_checksum == one.value_checksum for key, one in expected.items())
    return right / len(expected) if expected else 1.0
