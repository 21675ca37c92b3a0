"""Chooses what else to ask `attach --alerts`: the same nodes or endpoints reversed, and a part of them."""

from .cases import Case, Random

REVERSED = "reversed"
SUBSET = "subset"
# Separates the numbers of the subset from those of the case.
SUBSET_STREAM = 138 << 32


def further_questions(case: Case) -> dict[str, list[int]]:
    """The members to name in each. A single node or endpoint has neither another order nor a part."""
    return {REVERSED: case.named[::-1], SUBSET: draw_subset(case)} if len(case.named) > 1 else {}


def draw_subset(case: Case) -> list[int]:
    """Half of the subsets are only a member in trouble, since its view differs most."""
    random = Random(SUBSET_STREAM + case.seed)
    # Without any node that responds, the command does not begin.
    present = [member for member in case.named if member not in case.members_with("gone")]
    troubled = [fault["member"] for fault in case.faults if fault.get("member") in present]
    if troubled and random.chance(50):
        return [random.pick(troubled)]
    kept = random.pick(present)
    omitted = random.pick([member for member in case.named if member != kept])
    return [member for member in case.named if member == kept or (member != omitted and random.chance(50))]
