"""Puts the recording of a case and the judge's findings among its logs. RecordedTroubleTests reads them."""

import json
import shutil

from .cases import Case
from .judge import Finding, Judgement
from .outlets import RECORDING
from .sandbox import LOGS
from .scoring import allowed_statuses, excuses
from .words import describe, names


def write(case: Case, judgement: Judgement, attempts: dict[frozenset[int], Finding | None]) -> None:
    """`attempts` has the result for each group of voters that the judge has killed."""

    def entry(finding: Finding) -> dict[str, object]:
        return {"text": finding.text, "excuses": sorted(excuses(finding, case))}

    document = {
        "case": describe(case),
        "isHealthy": case.cluster_is_intact and allowed_statuses(case) == {"ok"},
        "findings": [entry(finding) for finding in judgement.findings],
        "failovers": {names(victims): [entry(finding)] if finding else [] for victims, finding in attempts.items()},
    }
    folder = LOGS / "evidence"
    folder.mkdir()
    (folder / "judgement.json").write_text(json.dumps(document, indent=1) + "\n")
    for file in RECORDING.glob("*.jsonl*"):
        shutil.copyfile(file, folder / file.name)
