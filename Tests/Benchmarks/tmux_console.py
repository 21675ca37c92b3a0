"""The console at 120x36 in tmux, which keeps the screen."""

import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path


class TmuxConsole:
    def __init__(self, program, ports, *flags, host="127.0.0.1"):
        self.home = tempfile.TemporaryDirectory(prefix="console-")
        endpoints = ",".join(f"{host}:{port}" for port in ports)
        # The user's variables would lead the console to their settings, editor and clipboard.
        environment = ["env", "-i", f"HOME={self.home.name}", "TERM=tmux-256color", "LANG=C.UTF-8", "EDITOR=true"]
        command = [*environment, os.path.abspath(program), "attach", endpoints, *flags]
        window = ["-x", "120", "-y", "36", "-c", self.home.name]
        self.pid = int(self.tmux("new-session", "-dP", "-F", "#{pane_pid}", *window, *command))
        self.wait("Overview")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.kill(self.pid, 9)
        self.home.cleanup()

    def tmux(self, *words):
        command = ["tmux", "-u", "-f", "/dev/null", "-S", f"{self.home.name}/tmux", *words]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    def screen(self):
        return self.tmux("capture-pane", "-p")

    def type(self, text):
        self.tmux("send-keys", "-H", *(f"{byte:x}" for byte in text.encode()))

    def wait(self, pattern, typing="", without="(?!)", timeout_seconds=90):
        """The seconds until the screen has the pattern."""
        start = time.monotonic()
        if typing:
            self.type(typing)
        while not re.search(pattern, screen := self.screen(), re.M) or re.search(without, screen):
            if time.monotonic() - start > timeout_seconds:
                sys.exit(f"the console did not show {pattern!r}:\n{screen}")
            time.sleep(0.02)
        return time.monotonic() - start

    def go(self, path):
        return self.wait(rf"^▸.{{1,20}}{re.escape(path.rstrip('/').rsplit('/')[-1])}\b", f":go {path}\r", "Esc close")

    def peak_mib(self):
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.pid}/status").read_text())[1]) / 1024
