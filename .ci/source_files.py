"""The files of the checkout with their language and rules, for .ci/format and .ci/lint."""

import os
import re
import subprocess
import sys
from dataclasses import dataclass
from enum import Enum, auto
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
COLUMNS = 120
EXEMPT_COLUMNS = 180


class Language(Enum):
    SWIFT = auto()
    GO = auto()
    PYTHON = auto()
    SHELL = auto()


SUFFIXES = {".swift": Language.SWIFT, ".go": Language.GO, ".py": Language.PYTHON, ".sh": Language.SHELL}


def language_of(path: Path) -> Language | None:
    """Uses the first line of a file without an extension. A symlink has no language."""
    if path.is_symlink() or not path.is_file():
        return None
    if path.suffix:
        return SUFFIXES.get(path.suffix)
    with path.open("rb") as file:
        first_line = file.readline(200)
    if re.match(rb"#!.*\bpython", first_line):
        return Language.PYTHON
    return Language.SHELL if re.match(rb"#!.*\b(ba|da)?sh\b", first_line) else None


@cache
def all_paths() -> list[str]:
    """The files that exist and that git does not ignore, tracked or not."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    listing = subprocess.check_output(command, cwd=ROOT, text=True)
    return sorted({path for path in listing.split("\0") if path and os.path.lexists(ROOT / path)})


@cache
def unformatted() -> set[str]:
    return set((ROOT / ".ci/unformatted").read_text().split())


@cache
def exempt() -> set[str]:
    """Reads .ci/exempt, in which each folder is followed by the names of its files."""
    paths = set()
    folder = Path()
    for word in re.sub(r"#.*", "", (ROOT / ".ci/exempt").read_text()).split():
        if word.endswith("/"):
            folder = Path(word)
        else:
            paths.add(str(folder / word))
    return paths


@dataclass(frozen=True)
class Selection:
    """The files to work on. Paths are relative to the root."""

    languages: dict[str, Language | None]

    @classmethod
    def named(cls, names: list[Path]) -> "Selection":
        """Selects these files, or the whole checkout if there are none."""
        paths = []
        for name in names:
            path = name.parent.resolve() / name.name
            if not path.is_relative_to(ROOT) or not (path.is_file() or path.is_symlink()):
                sys.exit(f"{name} is not a file of this checkout")
            paths.append(str(path.relative_to(ROOT)))
        return cls({path: language_of(ROOT / path) for path in paths or all_paths()})

    def all(self, language: Language) -> list[str]:
        return [path for path, found in self.languages.items() if found is language]

    def new(self, language: Language) -> list[str]:
        return [path for path in self.all(language) if path not in exempt() and path not in unformatted()]
