"""Issues the certificates of a case with openssl."""

import ssl
import time
from functools import cache, partial
from pathlib import Path

from harness.programs import run

from . import network
from .sandbox import WORK
from .words import name

DIRECTORY = WORK / "certificates"
# Another authority, with the same file names.
FOREIGN = DIRECTORY / "foreign"
AUTHORITY = DIRECTORY / "ca.pem"
OPERATOR = DIRECTORY / "operator.pem"
# All certificates share one key, so replacing a certificate is a single rename.
KEY = DIRECTORY / "key.pem"
OPERATOR_FLAGS = ["--cacert", str(AUTHORITY), "--cert", str(OPERATOR), "--key", str(KEY)]
DAY_SECONDS = 86400
LONG_LIFE_SECONDS = 3650 * DAY_SECONDS
NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
CONFIGURATION = """
[ca]
default_ca = authority
[authority]
certificate = ca.pem
private_key = ca-key.pem
database = index.txt
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
[intermediate]
certificate = intermediate.pem
private_key = intermediate-key.pem
database = index.txt
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
[policy]
commonName = supplied
"""


def path(member: int, port: str, folder: Path = DIRECTORY) -> Path:
    """The certificate that a member presents on its "client" or "peer" port."""
    return folder / f"{name(member)}-{port}.pem"


def openssl(folder: Path, *arguments: str) -> None:
    run(["openssl", *arguments], directory=folder)


def create_authority(folder: Path = DIRECTORY) -> None:
    folder.mkdir()
    (folder / "ca.cnf").write_text(CONFIGURATION)
    (folder / "index.txt").touch()
    request = partial(openssl, folder, "req", *NEW_KEY)
    request("-x509", "-keyout", "ca-key.pem", "-out", "ca.pem", "-days", "7300", "-subj", "/CN=ca")
    request("-keyout", KEY.name, "-out", "request.pem", "-subj", "/CN=request")
    request("-keyout", "intermediate-key.pem", "-out", "intermediate-request.pem", "-subj", "/CN=i")
    (folder / KEY.name).chmod(0o644)
    # As in real life, peer ports do not accept the operator's certificate from the operator's address.
    issue(folder / OPERATOR.name, [network.ROUTER], time.time() + LONG_LIFE_SECONDS)
    # kubeadm puts a client's pair beside the server's.
    (folder / "healthcheck-client.crt").symlink_to(folder / OPERATOR.name)
    (folder / "healthcheck-client.key").symlink_to(folder / KEY.name)


def issue_for_member(
    member: int,
    port: str,
    life_seconds: float = LONG_LIFE_SECONDS,
    intermediate_seconds: float | None = None,
    folder: Path = DIRECTORY,
) -> None:
    """With `intermediate_seconds`, a new intermediate of that life signs it, and follows it in its file."""
    addresses = [network.address(member)] + ([network.BALANCER, network.LOOPBACK] if port == "client" else [])
    intermediate_end = None if intermediate_seconds is None else time.time() + intermediate_seconds
    issue(path(member, port, folder), addresses, time.time() + life_seconds, intermediate_end)


def issue(target: Path, addresses: list[str], end: float, intermediate_end: float | None = None) -> None:
    """The authority in the target's folder signs it."""
    folder = target.parent
    chain = ""
    if intermediate_end:
        extensions = "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign\n"
        chain = sign(folder, "intermediate-request.pem", "intermediate", "authority", extensions, intermediate_end)
        (folder / "intermediate.pem").write_text(chain)
    alternatives = ",".join(f"IP:{address}" for address in addresses)
    extensions = f"subjectAltName={alternatives}\nextendedKeyUsage=serverAuth,clientAuth\n"
    leaf = sign(folder, "request.pem", target.stem, "intermediate" if chain else "authority", extensions, end)
    (folder / "new.pem").write_text(leaf + chain)
    (folder / "new.pem").replace(target)


def sign(folder: Path, request: str, common_name: str, issuer: str, extensions: str, end: float) -> str:
    (folder / "extensions.cnf").write_text(extensions)
    arguments = ["-config", "ca.cnf", "-name", issuer, "-extfile", "extensions.cnf", "-in", request, "-out", "new.pem"]
    dates = ["-startdate", timestamp(time.time() - DAY_SECONDS), "-enddate", timestamp(end)]
    openssl(folder, "ca", "-batch", "-notext", "-subj", f"/CN={common_name}", *arguments, *dates)
    return (folder / "new.pem").read_text()


def timestamp(moment: float) -> str:
    return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(moment))


@cache
def client_context(verify: bool) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(AUTHORITY)
    context.load_cert_chain(OPERATOR, KEY)
    context.set_alpn_protocols(["h2"])
    if not verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context
