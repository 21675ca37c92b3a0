"""Runs `snapshot rescue`, and reads its claims."""

import base64
import json
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

from harness.programs import ENVIRONMENT

from .server import LIMITED

HANG_SECONDS = 300


@dataclass
class Run:
    # None if the program has hung.
    status: int | None
    output: str = ""
    errors: str = ""

    @property
    def has_crashed(self) -> bool:
        return self.status is None or not 0 <= self.status < 128


@dataclass
class Claims:
    is_complete: bool
    revision: int
    # Empty unless the accounts are lost.
    root_password: bytes
    has_lost_revisions: bool
    doubtful_keys: set[bytes]
    # The first revision of a lost end, if the report names one.
    lost_end: int | None

    @classmethod
    def from_json(cls, text: str) -> "Claims":
        report = json.loads(text)
        doubtful = {base64.b64decode(key) for key in report["doubtfulKeys"]}
        losses = ((report["rootPassword"] or "").encode(), bool(report["lostRevisions"]))
        lost_end = min((lost["from"] for lost in report["lostRevisions"] if lost["to"] is None), default=None)
        return cls(report["complete"], report["revision"], *losses, doubtful, lost_end)

    def agree_with(self, text: str) -> bool:
        if self.is_complete:
            return complete_revision(text) == self.revision
        return complete_revision(text) is None and "partial" in text.lower()


def complete_revision(text: str) -> int | None:
    found = re.search(r"\bcomplete up to revision (\d[\d,]*)", text, re.IGNORECASE)
    return int(found[1].replace(",", "")) if found else None


def rescue(quarterdeck: str, directory: Path, file: Path, *flags: str) -> Run:
    command = [*LIMITED, quarterdeck, "snapshot", "rescue", directory, file, *flags]
    try:
        run = subprocess.run(command, capture_output=True, errors="replace", env=ENVIRONMENT, timeout=HANG_SECONDS)
    except subprocess.TimeoutExpired:
        return Run(None)
    return Run(run.returncode, run.stdout, run.stderr)
