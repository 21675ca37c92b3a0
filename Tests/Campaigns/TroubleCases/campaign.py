"""Runs cases side by side, each in its own process and namespaces."""

import os
import pickle
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import replace
from pathlib import Path

from harness.waiting import sleep_until

from . import sandbox
from .cases import Case
from .nodes import ssh
from .programs import Programs
from .result import Result

# A case takes about a minute, and a few if the judge has to rebuild its cluster several times.
CASE_LIMIT_SECONDS = 900
# A case needs about 6.5 s of processor time, most of it while the outlets run. Cases that begin at even
# intervals do not reach that phase together.
START_GAP_SECONDS = 7.5 / (os.cpu_count() or 1)
# Only a case that saw an overloaded machine is run again, at the end and with fewer jobs.
MAX_ATTEMPTS = 3


def run_cases(cases: list[Case], programs: Programs, jobs: int, keep: Path | None) -> Iterator[Result]:
    """Yields the results as they come. Cases that are running end with this process."""
    if not programs.openssh and any(case.node_layout != "none" for case in cases):
        programs = replace(programs, openssh=ssh.find_server())
    for attempt in range(1, MAX_ATTEMPTS + 1):
        postponed = []
        for result in run_round(cases, programs, jobs, keep):
            result.attempts = attempt
            if result.was_overloaded and attempt < MAX_ATTEMPTS:
                postponed.append(result.case)
            else:
                yield result
        cases = postponed
        jobs = max(1, jobs // 3)


def run_round(cases: list[Case], programs: Programs, jobs: int, keep: Path | None) -> Iterator[Result]:
    gate = threading.Lock()
    started_last = -START_GAP_SECONDS

    def run_in_turn(case: Case) -> Result:
        nonlocal started_last
        with gate:
            sleep_until(started_last + START_GAP_SECONDS)
            started = started_last = time.monotonic()
        result = run_case(case, programs, keep)
        result.seconds = time.monotonic() - started
        return result

    pool = ThreadPoolExecutor(jobs)
    for future in as_completed([pool.submit(run_in_turn, case) for case in cases]):
        yield future.result()


def run_case(case: Case, programs: Programs, keep: Path | None) -> Result:
    try:
        process = subprocess.run(
            [*sandbox.ENTER, sys.executable, "-m", f"{__package__}.trial"],
            input=pickle.dumps((case, programs, keep)),
            cwd=Path(__file__).parents[1],
            capture_output=True,
            timeout=CASE_LIMIT_SECONDS,
            start_new_session=True,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return Result(case, error=f"it did not end within {CASE_LIMIT_SECONDS} s")
    if process.returncode:
        return Result(case, error=f"it ended with {process.returncode}: {process.stderr.decode().strip()[-1500:]}")
    result: Result = pickle.loads(process.stdout)
    return result
