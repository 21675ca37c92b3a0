"""Certificates from the openssl command. Keys are for their owner only, as the distributions leave them."""

from dataclasses import dataclass
from pathlib import Path

from .node import ADDRESS, HOST, WORK, run

NEW = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2")
NAMES = f"DNS:localhost,DNS:{HOST},IP:127.0.0.1,IP:{ADDRESS}"


@dataclass
class Authority:
    certificate: str
    key: Path = WORK / "ca.key"

    def __post_init__(self) -> None:
        Path(self.certificate).parent.mkdir(parents=True, exist_ok=True)
        run(*NEW, "-subj", "/CN=etcd-ca", "-keyout", self.key, "-out", self.certificate)

    def issue(self, certificate: str, key: str, usage: str, names: str = NAMES) -> list[str]:
        """Returns etcdctl's flags for the pair."""
        Path(certificate).parent.mkdir(parents=True, exist_ok=True)
        extensions = ("basicConstraints=CA:FALSE", f"extendedKeyUsage={usage}", f"subjectAltName={names}")
        run(
            *NEW, "-subj", f"/CN={Path(certificate).stem}", "-keyout", key, "-out", certificate,
            "-CA", self.certificate, "-CAkey", self.key, *(word for x in extensions for word in ("-addext", x)),
        )
        return [f"--cacert={self.certificate}", f"--cert={certificate}", f"--key={key}"]

    def server(self, stem: str, names: str = NAMES, is_client: bool = False) -> None:
        """Without `is_client`, Quarterdeck must find another pair to show."""
        self.issue(f"{stem}.crt", f"{stem}.key", "serverAuth,clientAuth" if is_client else "serverAuth", names)

    def client(self, stem: str) -> list[str]:
        return self.issue(f"{stem}.crt", f"{stem}.key", "clientAuth")
