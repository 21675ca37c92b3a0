"""Runs the checks on our nodes and on etcd. `Tests/Campaigns/kubernetes` starts it in namespaces of its own."""

import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from harness.errors import SetupError

from .checks import User, Wrong, kubeadm_joins
from .control_plane import ControlPlane

START = time.monotonic()


def passes(check: Callable[[], str]) -> bool:
    try:
        print(f"  {check()} (at {time.monotonic() - START:.0f} s)", flush=True)
    except (Wrong, SetupError) as error:
        print(f"  FAILED: {error}", flush=True)
        return False
    return True


def try_control_plane(member: list[str], folder: Path) -> bool:
    print(f"kubeadm with {' '.join(member)}", flush=True)
    with ExitStack() as cleanup:
        plane = ControlPlane(member, folder, cleanup)
        user = User(plane, folder / "home")
        if not passes(lambda: kubeadm_joins(plane)) or not passes(user.copy_certificates):
            return False
        if member != ["etcd"]:
            return True
        results = [passes(user.read_logs), passes(user.log_in_on_terminal)]
        # Both mostly wait.
        with ThreadPoolExecutor() as threads:
            results += threads.map(passes, [user.log_in_without_terminal, user.lose_a_member])
        return all(results)


def main() -> int:
    members = (["quarterdeck", "serve"], ["etcd"])
    results = [try_control_plane(member, Path(sys.argv[1], member[0])) for member in members]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
