"""The command line."""

import argparse
import json
import os
import signal
import sys
import time
from dataclasses import asdict
from pathlib import Path

from harness.errors import SetupError

from . import report
from .campaign import run_cases
from .cases import Case, generate, generate_outage
from .failovers import command as failovers
from .nights import command as nights
from .programs import find_programs
from .trial import ALERT_LEVELS

DESCRIPTION = """Builds clusters of etcd and of our engine, applies generated faults, and asks the console,
`attach --alerts`, `clusters --alerts`, `exporter` and `record` for their verdicts. A judge then uses the cluster,
and kills the members that "may fail". Each seed runs in its own namespaces, so it needs root, except for --list.
The outlets start after the faults, and in many cases of etcd they attach through ssh://.

With --outages it kills, pauses and cuts members of etcd. `report --logs` must be true for each subset of their logs.

With --nights it plays a series of faults and loads beside `record`, and scores the causes that `report` names.
Nights also need the cpu controller of cgroup v1.

With --failovers it ends the terms of etcd's leaders, and compares the console's Elections with a writer and the logs.
--etcd then takes several programs, separated by commas, and --keep also records the console."""
EXAMPLES = """examples:
  Tests/Campaigns/trouble --seeds 1-200
  Tests/Campaigns/trouble --seed 17 --verbose --keep /tmp/trouble
  Tests/Campaigns/trouble --seeds 1-50 --etcd /usr/local/bin/etcd
  Tests/Campaigns/trouble --list --seeds 1-5000
  Tests/Campaigns/trouble --outages 1-4
  Tests/Campaigns/trouble --nights 1-60 --keep /tmp/kept
  Tests/Campaigns/trouble --failovers 1-20 --etcd /opt/3.6/etcd,/opt/3.7/etcd
  Tests/Campaigns/trouble --score /tmp/kept

The exit status is 1 if a seed fails or cannot be set up, or if the nights or failovers miss a target.
It is 2 if the campaign cannot begin."""
# The slowest come first. Our engine: hang and down (9), no fault (20), unreachable (14).
# etcd through ssh: cut-off (101), split (86), the only member damaged (59), and the four kinds from 10001 on.
# etcd directly: old-data (77), expired peer certificates (29).
CI_SEEDS = [9, 10032, 10013, 10030, 10019, 101, 86, 59, 77, 29, 20, 14]
# A follower deposes the leader, and then the quorum is lost.
CI_OUTAGES = [22]
# No generated fault makes a call or a disk slow. With these levels, a busy machine raises no alert either.
CI_ALERT_LEVELS = "call=1m,disk=1m,network=1m"
# A case mostly waits. With more of them, the outlets run into their timeouts.
JOBS_PER_CORE = 7
# A case needs up to 500 MB.
MAX_DEFAULT_JOBS = 28


def seed_range(text: str) -> list[int]:
    first, _, last = text.partition("-")
    if not (first.isdecimal() and last.isdecimal() and int(first) <= int(last)):
        raise argparse.ArgumentTypeError(f"{text} is not a range such as 1-200")
    return list(range(int(first), int(last) + 1))


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"{text} is not a positive number")
    return int(text)


def parse_arguments() -> argparse.Namespace:
    formatter = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(description=DESCRIPTION, epilog=EXAMPLES, formatter_class=formatter)
    seeds = parser.add_mutually_exclusive_group(required=True)
    seeds.add_argument("--seed", dest="seeds", type=positive, nargs=1, metavar="N", help="one seed")
    seeds.add_argument("--seeds", type=seed_range, metavar="A-B", help="a range of seeds")
    seeds.add_argument("--ci", dest="seeds", action="store_const", const=CI_SEEDS, help="fixed seeds and one outage")
    seeds.add_argument("--outages", type=seed_range, metavar="A-B", help="a range of seeds for report --logs")
    seeds.add_argument("--nights", type=seed_range, metavar="A-B", help="a range of nights")
    seeds.add_argument("--failovers", type=seed_range, metavar="A-B", help="a range of seeds with three failovers each")
    seeds.add_argument("--score", type=Path, metavar="DIR", help="score the seeds that --keep left in DIR again")
    parser.add_argument("--list", action="store_true", help="print each case as a line of JSON, and start nothing")
    jobs = min(MAX_DEFAULT_JOBS, JOBS_PER_CORE * (os.cpu_count() or 1))
    at_a_time = f"seeds at a time (default: {jobs}; nights {nights.DEFAULT_JOBS}; failovers {failovers.DEFAULT_JOBS})"
    parser.add_argument("--jobs", type=positive, metavar="N", help=at_a_time)
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep the logs and the outlets' output in DIR/SEED")
    parser.add_argument("--verbose", action="store_true", help="print the outlets' sentences")
    quarterdeck = "the console and our engine (default: $QUARTERDECK_BINARY or .build/release/quarterdeck)"
    parser.add_argument("--quarterdeck", metavar="PATH", help=quarterdeck)
    etcd = "any etcd; an etcdutl or etcdctl beside it restores snapshots (default: the 3.4 of Tests/run --all)"
    parser.add_argument("--etcd", metavar="PATH", help=etcd)
    nights.add_options(parser)
    arguments = parser.parse_args()
    if arguments.seeds is CI_SEEDS:
        arguments.outages = CI_OUTAGES
        os.environ.setdefault(ALERT_LEVELS, CI_ALERT_LEVELS)
    arguments.has_cases = bool(arguments.seeds or arguments.outages)
    if arguments.has_cases and (arguments.only or arguments.baseline):
        parser.error("--only and --baseline need --nights or --score")
    if arguments.score and arguments.list:
        parser.error("--list does not work with --score")
    if arguments.failovers:
        arguments.jobs = arguments.jobs or failovers.DEFAULT_JOBS
    arguments.jobs = arguments.jobs or (jobs if arguments.has_cases else nights.DEFAULT_JOBS)
    return arguments


def chosen_cases(arguments: argparse.Namespace) -> list[Case]:
    return [*map(generate_outage, arguments.outages or []), *map(generate, arguments.seeds or [])]


def run_campaign(arguments: argparse.Namespace) -> int:
    if os.geteuid() != 0:
        raise SetupError("network namespaces need root. Run it with sudo; the members run as an ordinary user.")
    programs = find_programs(arguments.quarterdeck, arguments.etcd)
    cases = chosen_cases(arguments)
    keep = arguments.keep.resolve() if arguments.keep else None
    started = time.monotonic()
    results = []
    for result in run_cases(cases, programs, arguments.jobs, keep):
        report.print_result(result, arguments.verbose)
        results.append(result)
    report.print_faults(results)
    report.print_figures(results, time.monotonic() - started, arguments.jobs)
    return int(any(result.failed for result in results))


def main() -> int:
    # Ctrl-C and a closed pipe end this process at once. The kernel then ends the cases; see sandbox.py.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    arguments = parse_arguments()
    if arguments.list and arguments.has_cases:
        for case in chosen_cases(arguments):
            print(json.dumps(asdict(case), separators=(",", ":")))
        return 0
    try:
        if failovers.is_requested(arguments):
            return failovers.run(arguments)
        return run_campaign(arguments) if arguments.has_cases else nights.run(arguments)
    except SetupError as error:
        print(f"trouble: {error}", file=sys.stderr)
        return 2
