"""Builds the program in GoLoad, with the apt packages golang-go and golang-etcd-server-dev."""

import functools
import os
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
# No load takes nearly as long, unless a server has stalled.
TIMEOUT_SECONDS = 300


@functools.cache
def program() -> Path:
    path = HERE.parents[1] / ".build/benchmark-go-load"
    environment = os.environ | {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode"}
    subprocess.run(["go", "build", "-o", path, "."], cwd=HERE / "GoLoad", env=environment, check=True)
    return path


def run(port: int, *arguments: str) -> str:
    """Runs a load against the member at this port, and returns its output."""
    command = [str(program()), f"-endpoint=127.0.0.1:{port}", *arguments]
    return subprocess.check_output(command, text=True, timeout=TIMEOUT_SECONDS)
