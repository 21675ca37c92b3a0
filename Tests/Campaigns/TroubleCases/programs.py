"""Finds the programs of a campaign, and runs helper commands."""

import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .waiting import SetupError

ROOT = Path(__file__).resolve().parents[3]
PACKAGES = {"ip": "iproute2", "nft": "nftables", "tmux": "tmux", "openssl": "openssl", "etcdctl": "etcd-client"}
NOBODY = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
ROOT_WITHOUT_PRIVILEGES = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"]


@dataclass(frozen=True)
class Programs:
    quarterdeck: str
    etcd: str
    # The etcdutl or etcdctl that restores snapshots for this etcd.
    etcd_tool: str
    # The prefix that runs a command as an ordinary user.
    as_user: list[str]
    # The folder in which sshd is unpacked. Only cases with nodes need it.
    openssh: str = ""

    def server(self, engine: str) -> list[str]:
        return [self.etcd] if engine == "etcd" else [self.quarterdeck, "serve"]

    def restore(self, engine: str) -> list[str]:
        return [self.etcd_tool if engine == "etcd" else self.quarterdeck, "snapshot", "restore"]


def find_programs(quarterdeck: str | None, etcd: str | None) -> Programs:
    missing = [package for program, package in PACKAGES.items() if not shutil.which(program)]
    if missing:
        run([str(ROOT / ".ci/install-packages"), *missing])
    quarterdeck = quarterdeck or os.environ.get("QUARTERDECK_BINARY") or str(ROOT / ".build/release/quarterdeck")
    quarterdeck = executable(quarterdeck, "Build it with .ci/build-program, or name it with --quarterdeck.")
    etcd = etcd or os.environ.get("QUARTERDECK_ETCD_34") or str(ROOT / ".tools/etcd-3.4/usr/bin/etcd")
    etcd = executable(etcd, "Tests/run --all installs it. Or name any etcd with --etcd.")
    beside = [shutil.which(tool, path=os.path.dirname(etcd)) for tool in ("etcdutl", "etcdctl")]
    tool = next(filter(None, beside), None) or executable("etcdctl", "Install etcd-client.")
    # As in Tests/Support/as-user: the programs may be in a folder that only root may enter.
    checks = [subprocess.run([*NOBODY, "test", "-x", path], check=False) for path in (quarterdeck, etcd, tool)]
    as_user = ROOT_WITHOUT_PRIVILEGES if any(check.returncode for check in checks) else NOBODY
    return Programs(quarterdeck, etcd, tool, as_user)


def executable(path: str, advice: str) -> str:
    found = shutil.which(path)
    if not found:
        raise SetupError(f"{path} was not found. {advice}")
    return os.path.abspath(found)


def run(command: list[str], text: str = "", directory: Path | None = None) -> str:
    """Runs a command that must succeed, with `text` as its input. Returns its output."""
    result = subprocess.run(command, input=text, cwd=directory, capture_output=True, encoding="utf-8", check=False)
    if result.returncode:
        raise SetupError(f"{' '.join(command)} ended with {result.returncode}: {result.stderr.strip()[-400:]}")
    return result.stdout
