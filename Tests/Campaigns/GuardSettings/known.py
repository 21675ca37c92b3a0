"""The callers that `serve` admits on purpose although etcd refuses them. docs/internals/certificates.md lists them."""

import re
from dataclasses import replace

from CertificateSets.programs import Programs
from CertificateSets.verdict import Answer

from .case import Case
from .peers import DIALLED
from .probes import Probe
from .trial import Observed

AT_THE_TOP = "Quarterdeck reads the names of flags at the top of a file"
BLANKS = "Quarterdeck ignores blanks around the names in a flag or variable"
ONE_MEANING = "Quarterdeck reads a value that stops etcd's start, if it has one meaning"
# Settings with which only `serve` starts: a pattern for a trait, one for etcd's last words, and the reason.
STARTS = [
    ("(cert|key)-file place=top|auto-tls place=top", "[Kk]ey.*must.* (present|provided)|not presented", AT_THE_TOP),
    ("entry=(quoted|number|other type)|cors entry=.*case", "cannot unmarshal", ONE_MEANING),
    ("cipher-suites=(empty entry|only empty|blank|comma)", "unexpected TLS cipher suite", ONE_MEANING),
    ("origin has no port|cors=.*(empty|blank)", "(flag -cors|ETCD_CORS|UniqueURLs)", ONE_MEANING),
    ("cipher-suites=only TLS 1.3", "HTTP/2-required|listener failed", ONE_MEANING),
    ("flag=two words", "is not a valid flag", ONE_MEANING),
    ("flag=beside a variable", "conflicting environment variable", "Quarterdeck takes an empty variable as unset"),
    ("peer port=http", "open missing|must both be present", "Quarterdeck does not read the files of peers without TLS"),
]
# The callers that have none of the names in a case's lists.
UNLISTED = ("plain", "anonymous", "nameless", "capital", "comma")


def reason(case: Case, stage: str, probe: Probe, etcd: Observed, programs: Programs) -> str:
    """Where it can, a rule asks etcd about the nearest regular case, so it does not excuse other callers."""

    def admits(other: Probe) -> bool:
        verdict = etcd.regular.get(stage, etcd.verdicts.get(stage, {})).get(other)
        return verdict is not None and verdict.answer is Answer.ACCEPTS

    def has(pattern: str) -> bool:
        return any(re.search(pattern, trait) for trait in case.traits)

    if etcd.started.answer is not Answer.ACCEPTS:
        return next((why for trait, words, why in STARTS if has(trait) and re.search(words, etcd.started.detail)), "")
    if admits(probe):
        return "Quarterdeck reads lists in PEM, and keeps its certificate until the new one has its key"
    side = "peer" if "peer" in probe.port.role else "client"
    widened = next((one for one in case.stages if one.name == stage), case.stages[-1]).widened
    if probe.caller == "stranger" and side in widened and probe.port is not DIALLED:
        if admits(replace(probe, caller="member")):
            return "etcd reads the authorities only at its start"
    if has(f"^{'peer-' * (side == 'peer')}trusted-ca-file place=top"):
        return AT_THE_TOP
    # From 3.6 on, etcd's file has one of the two flags.
    skips = "^peer-skip-client-san-verification place=top" if programs.etcd_version >= (3, 6) else "skips addresses"
    if case.launch.file and has(skips) and (probe.port.role, probe.caller) == ("peer", "elsewhere"):
        return AT_THE_TOP
    if not case.launch.file and has(f"^{side} allowed-.*blank") and probe.caller not in UNLISTED:
        return BLANKS
    if has("^host-whitelist.*blank") and side == "client" and probe.caller == "plain":
        return BLANKS
    if probe.offer == "TLSv1_3" and not programs.etcd_has_tls13 and admits(replace(probe, offer="TLSv1_2")):
        return "this etcd does not have TLS 1.3"
    if probe.resumes and admits(replace(probe, resumes=False, offer="")):
        return "older Go fails to resume a session without a certificate if names are limited"
    return ""
