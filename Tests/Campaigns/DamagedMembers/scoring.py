"""Rescues one kept case, and compares the claims and the file with the truth."""

import tempfile
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path

from . import cases, files
from .cases import Case
from .damage import NAME_BIT
from .engines import Engines
from .origin import Truth
from .rescuer import Claims, rescue
from .restored import Restored, read_file, share_of_values
from .state import Keys, describe, differences

# The claims come from the JSON report. Some cases run again, to compare the text with it.
TEXT_EVERY = 7


class Fault(Enum):
    FALSE_COMPLETE = '"complete" while a key, lease or user differs'
    BEHIND = '"complete" up to a revision before the one that the intact parts prove'
    SOURCE_CHANGED = "a byte of the source changed"
    UNMARKED = '"partial", with a wrong key that is not marked as doubtful'
    SILENTLY_OPEN = "authentication turned off"
    UNUSABLE = "a file that etcd cannot restore and serve"
    CONTRACT = "status, verdict and file do not agree"
    CRASH = "a crash or a hang"


@dataclass
class Result:
    case: Case
    # "complete", "partial" or "nothing".
    verdict: str = "nothing"
    faults: dict[Fault, str] = field(default_factory=dict)
    # The share of the keys that came back with the right value.
    share: float = 0
    # The verdict is "partial", but the file has everything that the undamaged copy has.
    is_needlessly_partial: bool = False
    # The verdict is "complete", and only records with damage inside their values differ.
    misses_value_damage: bool = False


def score(quarterdeck: str, engines: Engines, keep: Path, seed: int) -> Result:
    case, truth = cases.load(keep, seed)
    kept = cases.case_folder(keep, seed)
    result = Result(case)
    with tempfile.TemporaryDirectory() as folder:
        directory = files.copy(kept / "data", Path(folder, "data"))
        file = Path(folder, "rescued.db")
        before = files.fingerprint(directory)
        run = rescue(quarterdeck, directory, file, "-w", "json")
        (kept / "rescue.json").write_text(run.output + run.errors)
        if run.has_crashed:
            result.faults[Fault.CRASH] = f"status {run.status}"
        elif file.exists() != (run.status in (0, 1)):
            result.faults[Fault.CONTRACT] = f"status {run.status}: {run.errors}"
        elif file.exists():
            claims = Claims.from_json(run.output)
            result.verdict = "complete" if claims.is_complete else "partial"
            text = rescue(quarterdeck, directory, Path(folder, "again.db")) if seed % TEXT_EVERY == 0 else None
            if claims.is_complete != (run.status == 0) or (text and not claims.agree_with(text.output)):
                result.faults[Fault.CONTRACT] = f"status {run.status}"
            reader = engines.reader(case.engine)
            restored = read_file(reader, file, revision=claims.revision, root_password=claims.root_password)
            judge_file(result, truth, claims, restored)
        if files.fingerprint(directory) != before:
            result.faults[Fault.SOURCE_CHANGED] = ""
    return result


def judge_file(result: Result, truth: Truth, claims: Claims, restored: Restored) -> None:
    if restored.failure:
        result.faults[Fault.UNUSABLE] = restored.failure
        return
    history = truth.history
    result.share = share_of_values(restored.keys, history.keys(max(claims.revision, truth.revision)))
    states = history.tables_at(min(history.revision, max(claims.revision, result.case.proven_revision)))
    was_guarded = all(state.accounts.is_enabled for state in states)
    if was_guarded and not restored.tables.accounts.is_enabled:
        result.faults[Fault.SILENTLY_OPEN] = ""
    (judge_complete if claims.is_complete else judge_partial)(result, truth, claims, restored)


def judge_complete(result: Result, truth: Truth, claims: Claims, restored: Restored) -> None:
    case, revision = result.case, claims.revision
    expected = truth.history.keys(revision)
    wrong = differences(restored.keys, expected)
    if revision > min(truth.history.revision, restored.tables.revision):
        result.faults[Fault.FALSE_COMPLETE] = f"revision {revision} is not in the file, or was never committed"
    elif unexcused := wrong - excused_keys(case, truth, restored.keys, expected):
        result.faults[Fault.FALSE_COMPLETE] = describe(unexcused, restored.keys, expected)
    elif difference := table_difference(case, truth, restored, revision):
        result.faults[Fault.FALSE_COMPLETE] = difference
    else:
        result.misses_value_damage = bool(wrong)
    if revision < case.proven_revision:
        result.faults[Fault.BEHIND] = f"{revision}, not {case.proven_revision}"


def judge_partial(result: Result, truth: Truth, claims: Claims, restored: Restored) -> None:
    case, found = result.case, restored.keys
    revision = min(claims.revision, truth.history.revision)
    expected = truth.history.keys(revision)
    wrong = differences(found, expected)
    # A member of a cluster cannot always know that its last entries are committed.
    if case.proves_everything and revision == truth.revision:
        result.is_needlessly_partial = not wrong and not table_difference(case, truth, restored, revision)
    # The revisions of a partial file can drift, and another leader may have used those of uncommitted entries. So a
    # key is also right if it has its last committed state.
    for committed in range(truth.revision, truth.history.revision + 1):
        wrong = wrong and wrong & differences(found, truth.history.keys(committed))
    # The report may say that the writes from an earlier revision on are missing.
    if claims.lost_end and claims.lost_end <= revision:
        wrong &= differences(found, truth.history.keys(claims.lost_end - 1))
    unmarked = wrong - excused_keys(case, truth, found, expected) - claims.doubtful_keys
    if claims.has_lost_revisions:
        # The report cannot name a key of which no trace is left.
        unmarked &= found.keys()
    if unmarked:
        result.faults[Fault.UNMARKED] = describe(unmarked, found, expected)


def excused_keys(case: Case, truth: Truth, found: Keys, expected: Keys) -> set[bytes]:
    """For bbolt, a key's name is a part of a value too."""
    damaged = set(case.inside_values)
    hit = {key for keys in (found, expected) for key, one in keys.items() if one.mod_revision in damaged}
    if case.kind == NAME_BIT.name:
        return hit | swapped_deletion(case, truth, found, expected)
    return {
        key for key in hit & found.keys() & expected.keys() if found[key].mod_revision == expected[key].mod_revision
    }


def swapped_deletion(case: Case, truth: Truth, found: Keys, expected: Keys) -> set[bytes]:
    """If the bit makes a deletion name another key that exists, the damaged history is as valid as the true one."""
    for revision in case.inside_values:
        before = truth.history.keys(revision - 1)
        for deleted in before.keys() - truth.history.keys(revision).keys():
            for other in expected.keys() - found.keys():
                bits = int.from_bytes(deleted, "big") ^ int.from_bytes(other, "big")
                if bits.bit_count() == 1 and before.get(other) == expected[other]:
                    return {deleted, other}
    return set()


def table_difference(case: Case, truth: Truth, restored: Restored, revision: int) -> str:
    """Leases and accounts must be as they were at some moment of the revision."""
    history = truth.history
    is_final = case.proves_everything and revision == history.revision
    allowed = history.tables[-1:] if is_final else history.tables_at(revision)
    if all(state.leases != restored.tables.leases for state in allowed):
        return f"leases: {restored.tables.leases}, not {allowed[-1].leases}"
    if all(state.accounts != restored.tables.accounts for state in allowed):
        pairs = zip(restored.tables.accounts, allowed[-1].accounts, strict=True)
        return "accounts: " + "; ".join(f"{found}, not {expected}" for found, expected in pairs if found != expected)
    return ""
