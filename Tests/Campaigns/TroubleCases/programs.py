"""Finds the programs of a campaign, and the user who runs them."""

import shutil
import subprocess
from dataclasses import dataclass

from harness.programs import ROOT, find_beside, find_etcd, find_etcd_34, find_quarterdeck, run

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
        """Both engines keep the revision, as etcdutl does by default."""
        return [*([self.etcd_tool] if engine == "etcd" else [self.quarterdeck, "utl"]), "snapshot", "restore"]


def find_programs(quarterdeck: str | None, etcd: str | None) -> Programs:
    missing = [package for program, package in PACKAGES.items() if not shutil.which(program)]
    if missing:
        run([str(ROOT / ".ci/install-packages"), *missing])
    quarterdeck = find_quarterdeck(quarterdeck)
    etcd = find_etcd(etcd) if etcd else find_etcd_34()
    tool = find_beside(etcd, "etcdutl", "etcdctl")
    # As in Tests/Support/as-user: the programs may be in a folder that only root may enter.
    checks = [subprocess.run([*NOBODY, "test", "-x", path], check=False) for path in (quarterdeck, etcd, tool)]
    as_user = ROOT_WITHOUT_PRIVILEGES if any(check.returncode for check in checks) else NOBODY
    return Programs(quarterdeck, etcd, tool, as_user)
