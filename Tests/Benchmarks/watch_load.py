"""The Watch view of an attached console under a flood of events, for `console-scale`."""

import os
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from harness.member import Member
from harness.terminal import Terminal
from terminal_keys import ESCAPE

RARE_COUNT = 100
FLOOD_KEYS = 1_000


def write_rare_events(member: Member, seconds: float) -> None:
    """Half are new keys. The others delete keys that have the flood's own shape."""
    for number in range(RARE_COUNT):
        if number % 2:
            member.call("kv/put", key=b"/bench/rare/%03d" % number, value=b"seen")
        else:
            member.call("kv/deleterange", key=b"/bench/9999999%03d" % number)
        time.sleep(seconds / RARE_COUNT)


def rare_events_shown(console: Terminal) -> int:
    """Pages through the list, as a person would."""
    found: set[bytes] = set()
    for _ in range(60):
        console.forget()
        console.send(b"\x0c")
        console.wait(b"menu")
        text = console.text().decode(errors="replace")
        rows = re.findall(r"\+\s*/bench/rare/(\d{3})|−\s*/bench/9999999(\d{3})", text)
        found.update((new or deleted).encode() for new, deleted in rows)
        console.send(b"\x1b[6~")
        time.sleep(0.1)
    console.send(b"g")
    return len(found)


def key_press_p99_ms(console: Terminal, count: int) -> float:
    spans = []
    for _ in range(count):
        console.forget()
        began = time.monotonic()
        console.send(b":")
        spans.append((console.wait(b"Menu") - began) * 1e3)
        console.send(ESCAPE)
        time.sleep(0.15)
    return float(sorted(spans)[int(count * 0.99) - 1])


@contextmanager
def flood(command: list[str], rate: int, *options: str) -> Iterator[None]:
    writer = subprocess.Popen(
        [*command, "--keys", "100000000", "--rate", str(rate), *options], stdout=subprocess.DEVNULL
    )
    try:
        yield
        if writer.poll() is not None:
            raise SystemExit("the flood ended early")
    finally:
        writer.kill()
        writer.wait()


def measure(start: Callable[[], Terminal], write: list[str], member: Member, rate: int, seconds: float) -> None:
    """`start` opens a new console, and `write` is the load tool's command."""

    @contextmanager
    def watching() -> Iterator[Terminal]:
        console = start()
        try:
            console.wait(b"LEADER")
            console.send(b"3a\x15/bench/\r")
            console.wait(b"No change yet")
            yield console
        finally:
            console.end()

    def show(what: str, figure: str) -> None:
        print(f"{what:48} {figure}", flush=True)

    def cost(what: str, console: Terminal) -> None:
        ticks, began, first = console.ticks()[0], time.monotonic(), member.read_revision()
        time.sleep(seconds)
        span = time.monotonic() - began
        share = (console.ticks()[0] - ticks) / os.sysconf("SC_CLK_TCK") / span * 100
        show(what, f"{share:7.1f} % of a core  {(member.read_revision() - first) / span:,.0f} revisions/s")

    for number in range(0, RARE_COUNT, 2):
        member.call("kv/put", key=b"/bench/9999999%03d" % number, value=b"rare")
    single = ["--puts", "1", "--under-way", "256", "--json", "--value", "1000", "--distinct", str(FLOOD_KEYS)]
    with watching() as console, flood(write, rate, *single):
        time.sleep(3)
        rare = threading.Thread(target=write_rare_events, args=(member, seconds))
        rare.start()
        cost(f"Watch, {rate:,} puts a second of 1 KB of JSON", console)
        rare.join()
        show("  a key press reaches the screen, p99 of 200", f"{key_press_p99_ms(console, 200):7.1f} ms")
        show(f"  of {RARE_COUNT} rare events, listed 30 s later", f"{rare_events_shown(console):7}")
        console.send(b"/.count<0\r")
        cost("  with a condition on a field", console)
        console.send(ESCAPE)
        time.sleep(0.2)
        console.send(b"v")
        cost("  with every event listed", console)
        show("  peak memory", f"{console.memory('VmHWM'):7.0f} MiB")
    others = {
        "values of 1 MB, 40 a second": (40, "--puts", "1", "--value", "1000000", "--distinct", "20"),
        f"new keys only, {3 * rate:,} a second": (3 * rate, "--first", "100000000", "--value", "8"),
    }
    for what, (speed, *options) in others.items():
        with watching() as console, flood(write, int(speed), *map(str, options)):
            time.sleep(seconds)
            console.wait(b"Busiest")
            show(f"  peak memory, {what}", f"{console.memory('VmHWM'):7.0f} MiB")
