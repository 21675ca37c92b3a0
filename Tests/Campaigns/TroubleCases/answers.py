"""Turns the output of each outlet into an `Answer`. It reads the output with claims and the one before them."""

import json
import re
from dataclasses import dataclass, field, replace
from itertools import takewhile
from typing import Any

from .words import CANNOT_WRITE, NO_ANSWER

# The exit status of `--alerts` is the index in this list.
STATUSES = ["ok", "warning", "critical", "unknown"]
# A warning or a critical alert; the outlet does not show which.
PROBLEM = "problem"
# The outlet crashed, hung or printed something that cannot be read.
BROKEN = "broken"
# This alert is true of some etcd releases, and would hide every other verdict.
IGNORED_RULE = "quarterdeckBadRelease"
SIGNS = {"✓": "ok", "!": "warning", "✕": "critical", "?": "unknown"}
# A member's ID, or an address outside a URL.
ALIAS = re.compile(r"\b[0-9a-f]{12,16}\b|(?<![/\d.])[\d.]+:\d+")
# The words by which a sentence names a claim after "Not checked:".
CLAIM_WORDS = {
    "identity": r"identit|(one|same|which) cluster|belong|\bids\b",
    "data": r"\bdata\b|hash|revision",
    "service": r"servi[cn]|serves?\b|\breads?\b|keeps? up|applied",
    "links": r"link",
    "restart": r"restart|certificate|come back",
    "room": r"room|space|quota|alarm",
}


@dataclass(frozen=True)
class Alert:
    rule: str
    subject: str


@dataclass
class Answer:
    outlet: str
    status: str
    sentence: str
    # The voters that may fail alone, if the outlet names them.
    may_fail: frozenset[int] | None = None
    # How many voters may fail, whichever they are, if the outlet gives a count.
    spare: int | None = None
    not_checked: set[str] = field(default_factory=set)
    # The names of the alerts, if the outlet gives them.
    rules: list[str] | None = None
    # Further text with explanations and advice.
    pages: list[str] = field(default_factory=list)
    # The text of the console's Overview. The rows of its panels are interleaved.
    overview: str = ""
    # The Unix time of the sentence, or an earlier one.
    time: float = 0
    # The texts that an operator reads first, by their place.
    headlines: dict[str, str] = field(default_factory=dict)
    # Only `attach --alerts` has these two.
    alerts: list[Alert] = field(default_factory=list)
    remedies: list[str] = field(default_factory=list)
    # The members whose nodes or endpoints were given, if they are not those of the case.
    named: list[int] | None = None

    @property
    def is_green(self) -> bool:
        return self.status == "ok"

    def with_names(self, aliases: dict[str, str]) -> "Answer":
        """Puts a member's name in place of each alias. Remedies stay as they are, since commands need the IDs."""

        def rename(text: str) -> str:
            return ALIAS.sub(lambda match: aliases.get(match[0].lstrip("0"), match[0]), text)

        pages = [rename(page) for page in self.pages]
        return replace(self, sentence=rename(self.sentence), overview=rename(self.overview), pages=pages)

    def spared(self, voters: frozenset[int]) -> frozenset[int] | None:
        """The voters that may fail alone, or None if the outlet does not say."""
        if self.may_fail is not None or self.spare is None:
            return self.may_fail
        return voters if self.spare > 0 else frozenset()


def numbers(names: list[str]) -> frozenset[int]:
    return frozenset(int(name.removeprefix("m")) for name in names)


def worst(severities: list[str]) -> str:
    return next((status for status in ("critical", "warning") if status in severities), "ok")


def from_sentence(outlet: str, status: str, sentence: str) -> Answer:
    answer = Answer(outlet, status, sentence, headlines={"headline": sentence})
    if named := re.search(r"((?:m\d+(?:,? and |,? or |, )?)+) may fail", sentence):
        answer.may_fail = numbers(re.findall(r"m\d+", named[1]))
    elif counted := re.search(r"\b(none|any one|any two|\d+ more) may fail", sentence.lower()):
        words = {"none": 0, "any one": 1, "any two": 2}
        answer.spare = words[counted[1]] if counted[1] in words else int(counted[1].split()[0])
    # The reasons in parentheses and the sentences that follow do not name claims.
    unchecked = re.sub(r"\([^)]*\)", "", sentence.partition("Not checked:")[2]).partition(". ")[0].lower()
    answer.not_checked = {claim for claim, words in CLAIM_WORDS.items() if re.search(f"{words}|anything", unchecked)}
    return answer


def headline(screen: str) -> str:
    """The first paragraph below the row of tabs, with its sign. Empty if there is none yet."""
    below_tabs = screen.partition("Overview")[2].partition("\n")[2].strip()
    paragraph = re.split(r"\n\s*\n|\n.*[━╭]", below_tabs)[0]
    return " ".join(re.sub(r"\s{2,}↵.*", "", paragraph).split())


def shows_members(screen: str) -> bool:
    return "[6 Members]" in screen


def offers_step(screen: str) -> bool:
    """True if Enter does something about the first problem in Members."""
    return re.search(r"\d problems?\b.*↵", screen) is not None


def has_page(screen: str) -> bool:
    return "┍" in screen


def page_text(screen: str) -> str:
    """The text of an open page, or else that between the tabs and the keys. Lines are joined, without frames."""
    rows = screen.splitlines()[2:-1]
    if top := next(filter(has_page, rows), None):
        rows = [row[top.index("┍") : top.rfind("┑")] for row in rows[rows.index(top) :]]
        rows = list(takewhile(lambda row: not row.startswith("╰"), rows))
    return " ".join(re.sub(r"[\u2500-\u259f]", " ", " ".join(rows)).split())


def is_undecided(screen: str) -> bool:
    return re.match(r"\W*(Checking|Connecting|$)", headline(screen)) is not None


def from_console(screen: str) -> Answer:
    text = headline(screen)
    if not text:
        raise ValueError("the screen has no headline")
    sentence = re.sub(r"^\W+", "", text)
    if sentence.startswith("Healthy."):
        status = "ok"
    elif is_undecided(screen) or NO_ANSWER.match(sentence.removeprefix(CANNOT_WRITE).strip()):
        status = "unknown"
    else:
        status = SIGNS.get(text[0], "unknown")
    return from_sentence("console", status, sentence)


def from_record(output: str) -> Answer | None:
    verdicts = re.findall(r"\bverdict: (ok|warning|critical|unknown): (.*)", output)
    return from_sentence("record", *verdicts[-1]) if verdicts else None


def from_document(outlet: str, document: dict[str, Any], exit_status: int, sentences: list[str]) -> Answer:
    """Reads the fields that `attach --alerts` and `clusters --alerts` share."""
    if STATUSES.index(document["status"]) != exit_status:
        raise ValueError(f"the status is {document['status']}, but the exit status is {exit_status}")
    answer = Answer(outlet, document["status"], " ".join(sentences))
    if "mayFail" in document:
        answer.may_fail = numbers(document["mayFail"])
    answer.not_checked = {claim["claim"] for claim in document.get("claims", []) if claim["state"] == "notChecked"}
    return answer


def from_attach(output: str, exit_status: int) -> Answer:
    document = json.loads(output)
    alerts = [alert for alert in document["alerts"] if alert["rule"] != IGNORED_RULE]
    sentences = [alert["reason"] for alert in alerts] + document.get("unknown", []) + document.get("notes", [])
    answer = from_document("attach", document, exit_status, sentences)
    answer.rules = [alert["rule"] for alert in document["alerts"]]
    answer.pages = [f"{alert['reason']} {alert.get('remedy', '')}" for alert in alerts]
    answer.alerts = [Alert(alert["rule"], alert.get("subject", "")) for alert in alerts]
    answer.remedies = [alert.get("remedy", "") for alert in alerts] + document.get("notes", [])
    answer.headlines["first alert"] = alerts[0]["reason"] if alerts else answer.sentence
    if "summary" in document:
        answer.headlines["summary"] = document["summary"]
        answer.pages.append(document["summary"])
    if IGNORED_RULE in answer.rules and answer.status != "unknown":
        answer.status = worst([alert["severity"] for alert in alerts])
    return answer


def from_clusters(output: str, exit_status: int) -> Answer:
    [document] = json.loads(output)
    answer = from_document("clusters", document, exit_status, [document.get("problem", "")])
    answer.rules = document.get("alerts")
    if answer.rules and IGNORED_RULE in answer.rules and answer.status != "unknown":
        answer.status = "ok" if set(answer.rules) == {IGNORED_RULE} else PROBLEM
    return answer


def samples(output: str, metric: str) -> list[tuple[dict[str, str], float]]:
    """The labels and the value of each sample of a metric."""
    lines = re.findall(rf"^quarterdeck_{metric}(?:{{(.*)}})? (\S+)$", output, re.MULTILINE)
    return [(dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', labels)), float(value)) for labels, value in lines]


def true_samples(output: str, metric: str) -> list[dict[str, str]]:
    return [labels for labels, value in samples(output, metric) if value]


def from_exporter(output: str, exit_status: int, learners: set[str]) -> Answer:
    """`learners` has their addresses, with the ports."""
    if not samples(output, "member_up"):
        raise ValueError(f"it ended with {exit_status} and did not print the members")
    everything = true_samples(output, "problem")
    problems = [problem for problem in everything if problem["problem"] != IGNORED_RULE]
    status = worst([problem["severity"] for problem in problems])
    # The exporter has no verdict unless it knows the voters, and each has responded.
    responding = {labels["endpoint"] for labels in true_samples(output, "member_up")} - learners
    if status == "ok" and not any(len(responding) >= count for _, count in samples(output, "voters")):
        status = "unknown"
    sentence = ", ".join(f"{problem['problem']} {problem.get('subject', '')}".strip() for problem in problems)
    answer = Answer("exporter", status, sentence, rules=[problem["problem"] for problem in everything])
    claims = true_samples(output, "claim")
    answer.not_checked = {claim["claim"] for claim in claims if claim["state"] == "notChecked"}
    working = samples(output, "voters_working")
    if samples(output, "member_may_fail"):
        answer.may_fail = numbers([labels["member"] for labels in true_samples(output, "member_may_fail")])
    elif working and not claims:
        answer.spare = max(0, int(working[0][1] - samples(output, "voters_needed")[0][1]))
    return answer


def comparable(answers: list[Answer]) -> list[Answer]:
    """If the ignored rule is raised, leaves out the outlets from which it cannot be subtracted."""
    if any(IGNORED_RULE in (answer.rules or []) for answer in answers):
        return [answer for answer in answers if answer.rules is not None or answer.status == BROKEN]
    return answers
