"""The reading actions of Keys, Watch and Leases, and the keys that lead to each, for `action-cost`.

The actions come from the generated table of key bindings, so a new one is measured without a change here. If it opens
a form, give it a line in FORMS.
"""

import re
import sys
from dataclasses import dataclass
from pathlib import Path

KEY_TABLE = Path(__file__).resolve().parents[2] / "docs/reference/key-bindings.md"
NAMED_KEYS = {"Enter": "\r", "space": " ", "F5": "\x1b[15~"}
# An early revision at which all keys of /data/ exist.
PAST = "1000"
COMPACTED = 500
# The keys of /new/, which are created after the compaction.
NEW_KEYS = 40


@dataclass(frozen=True)
class Step:
    keys: str
    # The text for the form that the keys open. It must not have a "y", which would confirm a question.
    text: str = ""
    # A pattern for the screen afterwards.
    shows: str = ""
    # The keys are first pressed so many times more, with a pause in which the console reads the selection.
    repeats: int = 0


@dataclass(frozen=True)
class Action:
    name: str
    setup: tuple[Step, ...]
    step: Step


KEYS = (Step("2", shows=r"data/ +\d"),)
DIRECTORY = (*KEYS, Step(":", "go /data/", r"^▸.*data/"))
KEY = (*KEYS, Step(":", "go /data/item-007", r"^▸.*item-007"))
WATCHES = (Step("3", shows="all keys"),)
STREAM = (*WATCHES, Step("\r", shows="none missed"))
LEASES = (Step("7", shows="/services/"),)
# The state for each view and panel of the table. An action without a panel works in all of them.
SETUPS = {
    ("Keys", ""): DIRECTORY,
    ("Keys", "tree"): DIRECTORY,
    ("Keys", "value"): (*KEY, Step("\r")),
    ("Keys", "history"): (*KEY, Step("t")),
    ("Watch", ""): STREAM,
    ("Watch", "watch list"): WATCHES,
    ("Watch", "stream"): STREAM,
    ("Watch", "busy"): (*STREAM, Step("\t", shows=r"\[Busiest\]")),
    ("Leases", ""): LEASES,
    ("Leases", "lease list"): LEASES,
    ("Leases", "lease keys"): (*LEASES, Step("\r")),
}
NEEDS_KEY = {"history", "value-mode", "side-by-side", "uncover", "copy-part", "edit-key", "edit-in-editor"}
FORMS = {
    "export-keys": "./out.jsonl",
    "go-back": PAST,
    "compare-keys": PAST,
    "add-watch": "/data/",
    "save-stream": "./out.jsonl",
}

DELETED = (*KEYS, Step("i"))
THEN = (*DIRECTORY, Step("b", PAST))
COMPARISON = (*DIRECTORY, Step("=", PAST))
NEW_KEY = (*KEYS, Step(":", "go /new/key-00", r"^▸.*key-00"))
EXPORT = Step("x", FORMS["export-keys"])
# The table lists neither the words of a filter nor the states in which an action reads more.
FURTHER_ACTIONS = [
    Action("deleted: r", DELETED, Step("r")),
    Action("deleted: s", DELETED, Step("s")),
    Action("deleted: a further word", DELETED, Step("/", " gone")),
    Action("deleted: [", DELETED, Step("[")),
    Action("deleted: F5", DELETED, Step(NAMED_KEYS["F5"])),
    Action("deleted: below a prefix", KEYS, Step("/", "/gone/ is:del")),
    Action("filter: name", KEYS, Step("/", "item-19")),
    Action("filter: value", KEYS, Step("/", "=absent")),
    Action("filter: field", KEYS, Step("/", ".number>19900")),
    Action("filter: size", KEYS, Step("/", ">/")),
    Action("filter: leases", LEASES, Step("/", "instance-4")),
    Action("past: value filter", THEN, Step("/", "=absent")),
    Action("past: export", THEN, EXPORT),
    Action("comparison: export", (*COMPARISON, Step("a")), EXPORT),
    Action("history: oldest version", SETUPS["Keys", "history"], Step("G")),
    Action("history: before the creation", NEW_KEY, Step("t")),
    Action("move over new keys", NEW_KEY, Step("j", repeats=NEW_KEYS - 2)),
    Action("go to a missing key", KEYS, Step(":", "go /data/absent")),
    Action("comparison: compacted revision", DIRECTORY, Step("=", str(COMPACTED - 1))),
    Action("watch: from the recent past", WATCHES, Step("a", "/data/ @19200")),
    Action("watch: from the past", WATCHES, Step("a", f"/data/ @{PAST}")),
    Action("watch: one key from the past", WATCHES, Step("a", f"/data/item-007 @{PAST}")),
    Action("refresh: Keys", DIRECTORY, Step(NAMED_KEYS["F5"])),
    Action("refresh: Watch", STREAM, Step(NAMED_KEYS["F5"])),
    Action("refresh: Leases", LEASES, Step(NAMED_KEYS["F5"])),
    Action("open: Keys", (), *KEYS),
    Action("open: Watch", (), *WATCHES),
    Action("open: Leases", (), *LEASES),
]


def menu_actions(view: str) -> list[Action]:
    page = KEY_TABLE.read_text()
    section = page.split(f"\n## {view}\n")[1].split("\n## ")[0]
    shared = section.partition("(#shared-keys):")[2]
    for row in page.partition("\n## Shared keys\n")[2].splitlines():
        if row.startswith("| `") and row.split()[1] in shared:
            section += f"\n{row}"
    actions = []
    for key, panel, name in re.findall(r"^\| `(.+?)`.*? \| .*?(?:\(in (.+?)\))? \| .* \| `(.+)` \|$", section, re.M):
        # Capital letters change the cluster, except for these two.
        if re.fullmatch("[A-Z]", key) and key not in "GN":
            continue
        keys = chr(ord(key[1]) & 0x1F) if re.fullmatch(r"\^.", key) else NAMED_KEYS.get(key, key)
        if (view, panel) not in SETUPS or (len(keys) > 1 and key not in NAMED_KEYS):
            sys.exit(f"cannot reach the action {name}: add its panel to SETUPS or its key to NAMED_KEYS")
        setup = KEY if view == "Keys" and name in NEEDS_KEY else SETUPS[view, panel]
        actions.append(Action(f"{view}: {key} {name}", setup, Step(keys, FORMS.get(name, ""))))
    return actions


def all_actions() -> list[Action]:
    """Deleted keys come first, before the writer's small revisions have pushed the large ones back."""
    actions = [*menu_actions("Keys"), *menu_actions("Watch"), *menu_actions("Leases"), *FURTHER_ACTIONS]
    return sorted(actions, key=lambda action: "deleted" not in action.name)
