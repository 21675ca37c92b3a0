"""Asks `quarterdeck report` about a recording. Earlier builds print fewer keys, and their text fills the rest."""

import json
import os
import re
import subprocess
import tempfile
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any

from harness.errors import SetupError

from .truth import Span, Truth

Document = dict[str, Any]

REPORT_LIMIT_SECONDS = 120
RULED_OUT_PHRASES = {
    "A slow disk": "slow-disk",
    "Slow links": "slow-network",
    "A crash": "process-ended",
    "A full database": "quota",
    "Wrong clocks": "clock",
    "A compaction": "compaction",
}
TIME = r"(\d\d:\d\d:\d\d)"
GAP_SENTENCES = [f"{TIME} to {TIME}: nothing was recorded", f"Nothing was recorded from {TIME} to {TIME}"]
DAY_MS = 86_400_000


@dataclass(frozen=True)
class Claim:
    cause: str
    # Empty: the report does not name a member.
    members: list[str]

    def __str__(self) -> str:
        return " ".join([self.cause, *self.members])


@dataclass
class Incident(Span):
    # False for an earlier build, which lists only the start. The last time in its time line then serves as the end.
    has_end: bool
    causes: list[Claim]
    doubts: list[list[Claim]]
    ruled_out: list[Claim]
    first_sentence: str
    text: str
    # The first paragraph and the three lists.
    facts: str


@dataclass
class Reports:
    incidents: list[Incident]
    gaps: list[Span]
    # The output of `report`, as it was printed.
    documents: Document
    # Each election that both kinds of report list: its row from the recording, and its row from the logs.
    elections: list[tuple[Document, Document]] = field(default_factory=list)


def ask(program: str, recording: Path, truth: Truth, logs: list[Path]) -> Reports:
    """Asks about each listed incident, about the middle of each fault of the recorder, and about the members' logs."""
    rows = call(program, recording, "--list")
    pages = [page_at(program, recording, milliseconds(row["at"])) for row in rows]
    gaps = [gap for episode in truth.episodes for gap in episode.gaps]
    gap_pages = [page_at(program, recording, (gap.start + gap.end) // 2) for gap in gaps]
    return Reports(
        incidents=[read_incident(row, page) for row, page in zip(rows, pages)],
        gaps=[gap for page in pages + gap_pages for gap in read_gaps(page, truth.start)],
        documents={"list": rows, "incidents": pages, "atGaps": gap_pages},
        elections=pair_elections(program, pages, logs),
    )


def pair_elections(program: str, pages: list[Document], logs: list[Path]) -> list[tuple[Document, Document]]:
    recorded = {row["term"]: row for page in pages for row in page.get("elections", []) if "term" in row}
    if not recorded or not logs:
        return []
    rows = run_report(program, logs[0].parent, [f"--logs={log}" for log in logs])["elections"]
    logged = {row.get("term"): row for row in rows}
    if missing := sorted(recorded.keys() - logged.keys()):
        raise SetupError(f"report --logs lacks the elections of terms {missing}, which the recording has")
    return [(row, logged[term]) for term, row in recorded.items()]


def call(program: str, recording: Path, *options: str) -> Any:
    return run_report(program, recording.parent, [str(recording), *options])


def run_report(program: str, home: Path, options: list[str]) -> Any:
    command = [program, "report", *options, "--json"]
    environment = {"TZ": "UTC", "HOME": str(home), "LANG": "C.UTF-8", "PATH": os.defpath}
    try:
        result = subprocess.run(command, env=environment, capture_output=True, timeout=REPORT_LIMIT_SECONDS)
        if result.returncode:
            raise SetupError(f"report {' '.join(options)} ended with {result.returncode}: {result.stderr[-300:]!r}")
        return json.loads(result.stdout)
    except (subprocess.TimeoutExpired, ValueError) as error:
        raise SetupError(f"report {' '.join(options)} failed: {error}") from error


def page_at(program: str, recording: Path, moment: int) -> Document:
    page: Document = call(program, recording, "--at", time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(moment / 1000)))
    return page


def milliseconds(iso: str) -> int:
    return int(datetime.fromisoformat(iso.replace("Z", "+00:00")).timestamp() * 1000)


def read_claim(fields: Document) -> Claim:
    return Claim(fields.get("cause") or "unknown", [fields["member"]] if fields.get("member") else [])


def read_incident(row: Document, page: Document) -> Incident:
    causes = [read_claim(fields) for fields in page.get("causes", [page])]
    start = milliseconds(row["at"])
    time_line = [nearest(text, start) for text in re.findall(TIME, "\n".join(lines_of(page, "Time line")))]
    lists = [line for title in ("What changed", "Counters", "New log lines") for line in lines_of(page, title)]
    return Incident(
        start=start,
        end=milliseconds(row["until"]) if row.get("until") else max([start, *time_line]),
        has_end=bool(row.get("until")),
        causes=[claim for claim in causes if claim.cause != "unknown"],
        doubts=[[read_claim(fields) for fields in doubt["candidates"]] for doubt in page.get("doubts", [])],
        ruled_out=read_ruled_out(page),
        first_sentence=re.split(r"(?<=\.) ", page["summary"])[0],
        text="\n".join([page["title"], page["summary"], *lines_of(page)]),
        facts="\n".join([page.get("opening", page["summary"]), *lists]),
    )


def lines_of(page: Document, title: str = "") -> list[str]:
    return [line for section in page["sections"] if section["title"].startswith(title) for line in section["lines"]]


def read_ruled_out(page: Document) -> list[Claim]:
    if "ruledOut" in page:
        return [Claim(fields["cause"], fields.get("members", [])) for fields in page["ruledOut"]]
    claims = []
    for line in lines_of(page, "Ruled out"):
        subject = re.split(r"[:.]", line.lstrip("-* "))[0]
        causes = [cause for phrase, cause in RULED_OUT_PHRASES.items() if subject.startswith(phrase)]
        claims += [Claim(cause, re.findall(r"\bm\d\b", subject)) for cause in causes]
    return claims


def read_gaps(page: Document, night_start: int) -> list[Span]:
    if "gaps" in page:
        return [Span(milliseconds(gap["from"]), milliseconds(gap["until"])) for gap in page["gaps"]]
    text = "\n".join([page["summary"], *lines_of(page)])
    times = [pair for sentence in GAP_SENTENCES for pair in re.findall(sentence, text)]
    return [Span(nearest(start, night_start), nearest(end, night_start)) for start, end in times]


def nearest(time_of_day: str, reference: int) -> int:
    earliest = reference - DAY_MS // 2
    return earliest + (milliseconds(f"1970-01-01T{time_of_day}Z") - earliest) % DAY_MS


@contextmanager
def without_summaries(recording: Path) -> Iterator[Path]:
    """A plain copy of a recording. The summary of each file is left out, because the recording build computed it."""
    with tempfile.TemporaryDirectory(prefix="night-") as place:
        for file in filter(Path.is_file, recording.iterdir()):
            data = gunzip(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
            (Path(place) / file.name.removesuffix(".gz")).write_bytes(remove_summary(data))
        yield Path(place)


def gunzip(data: bytes) -> bytes:
    """Accepts several gzip members in a row, and a file that ends early."""
    plain = b""
    while data:
        stream = zlib.decompressobj(zlib.MAX_WBITS | 16)
        plain += stream.decompress(data)
        data = stream.unused_data
    return plain


def remove_summary(data: bytes) -> bytes:
    first, newline, rest = data.partition(b"\n")
    try:
        header = json.loads(first)
    except ValueError:
        return data
    if not isinstance(header, dict) or "summary" not in header:
        return data
    del header["summary"]
    return json.dumps(header, separators=(",", ":"), ensure_ascii=False).encode() + newline + rest
