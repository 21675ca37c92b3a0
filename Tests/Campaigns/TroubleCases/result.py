"""The result of a case, as its process passes it to the campaign."""

from dataclasses import dataclass, field

from .answers import Answer
from .cases import Case
from .scoring import Score


@dataclass
class Result:
    case: Case
    # Why the case could not be set up. Such a case is not scored.
    error: str = ""
    was_overloaded: bool = False
    attempts: int = 1
    answers: list[Answer] = field(default_factory=list)
    findings: list[str] = field(default_factory=list)
    # The advice that the campaign has followed.
    followed: list[str] = field(default_factory=list)
    saw_changes: bool = False
    score: Score = field(default_factory=Score)
    seconds: float = 0

    @property
    def failed(self) -> bool:
        score = self.score
        faults = (score.wrong, score.disagreement, score.false_alerts, score.false_statements, score.violations)
        return bool(self.error) or any(faults)
