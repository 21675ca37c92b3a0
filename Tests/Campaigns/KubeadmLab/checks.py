"""What a user of kube:// does. Each check returns its result in words, or raises `Wrong`."""

import itertools
import json
import os
import re
import subprocess
import uuid
from pathlib import Path

from api_server import TOKEN
from harness.member import spawn
from harness.programs import run
from harness.terminal import Terminal
from harness.waiting import eventually, require

from .control_plane import ControlPlane

CREDENTIAL = {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": TOKEN}}
# Each of these login plugins stores its login in the file $0.done, as the real ones do.
PLUGINS = {
    "code": 'echo "Open https://login.test/device and enter WDJB-MJHT" >&2; read -r _ <"$0.browser"',
    "expired": 'echo "Your session has expired. Run: cloud login" >&2; exit 255',
    "password": '[ -t 0 ] || { echo "There is no terminal to ask in" >&2; exit 1; }\n'
    'printf "Your password? " >&2; read -r word; [ "$word" = sesame ] || exit 1',
}
SERVES = r"\| cp3 \S+ (leader|follower)"
# The pauses double up to 5 s, so the last of these starts has had the longest.
RESTARTS = 6
LONGEST_PAUSE_SECONDS = 5


class Wrong(Exception):
    pass


def expect(condition: object, finding: str) -> None:
    if not condition:
        raise Wrong(finding)


def running_forwards() -> list[str]:
    """This process namespace has only the lab's processes."""
    return [line for line in run(["ps", "-e", "-ww", "-o", "args"]).splitlines() if "port-forward" in line]


def kubeadm_joins(plane: ControlPlane) -> str:
    for node in plane.nodes[1:]:
        log = plane.join(node)
        expect(re.search("(?s)as learner.*was promoted.*Waiting for the new etcd member", log), f"kubeadm logged {log}")
    members = json.loads(plane.etcdctl("member", "list", "--write-out=json"))["members"]
    voters = sorted(member["name"] for member in members if not member.get("isLearner"))
    expect(voters == [node.name for node in plane.nodes], f"the members are {members}")
    return "kubeadm adds two learners, promotes them and waits for them"


class User:
    """Works in an empty home. `copy_certificates` comes first: the other checks use its files."""

    def __init__(self, plane: ControlPlane, home: Path) -> None:
        home.mkdir()
        self.plane = plane
        self.home = home
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(home), "KUBECONFIG": str(plane.kubeconfig)}
        self.target = ["kube://prod"]

    def put(self, value: str = "1") -> list[str]:
        patience = ["--dial-timeout=30s", "--command-timeout=60s"]
        return ["quarterdeck", "ctl", *patience, "--endpoints", *self.target, "put", "probe", value]

    def run(self, command: list[str], **variables: str) -> subprocess.CompletedProcess[str]:
        environment = self.environment | variables
        return subprocess.run(
            command, input="", capture_output=True, text=True, cwd=self.home, env=environment, timeout=180, check=False
        )

    def copy_certificates(self) -> str:
        message = self.run(self.put()).stderr
        expect("the image has no shell" in message and "OCI" not in message, f"the message is {message}")
        *lines, attach = message.partition("temporary pod:\n")[2].splitlines()
        log = self.home / "copy.log"
        with spawn(["sh", "-ec", "\n".join(lines)], log, self.environment, self.home) as shell:
            require(lambda: self.plane.sync_pods() and shell.poll() is not None, "the printed commands")
        expect(shell.returncode == 0, f"{lines} printed {log.read_text()}")
        expect(len(self.plane.sync_pods()) == len(self.plane.nodes), "the temporary pod is left")
        expect([key.stat().st_mode & 0o77 for key in self.home.glob("*.key")] == [0], "others can read the key")
        self.target = attach.split()[2:]
        value = uuid.uuid4().hex
        result = self.run(self.put(value))
        expect(value in self.plane.etcdctl("get", "probe"), f"{attach} did not write: {result.stderr}")
        return "without a shell, the printed commands copy the certificates"

    def read_logs(self) -> str:
        result = self.run(["quarterdeck", "report", "--logs", "kube://prod"])
        expect(all(node.name in result.stdout for node in self.plane.nodes), f"the report is {result}")
        return "the report has the logs of all pods"

    def log_in_with(self, name: str) -> dict[str, str]:
        """Returns the variables for a kubeconfig with a new copy of this plugin, at the path $PLUGIN."""
        plugin = self.home / f"{name}-{uuid.uuid4().hex[:6]}"
        if name in PLUGINS:
            login = f'if [ ! -e "$0.done" ]; then\n{PLUGINS[name]}\ntouch "$0.done"\nfi'
            plugin.write_text(f"#!/bin/sh\n{login}\necho '{json.dumps(CREDENTIAL)}'\n")
            plugin.chmod(0o755)
            os.mkfifo(f"{plugin}.browser")
        settings = {"apiVersion": CREDENTIAL["apiVersion"], "interactiveMode": "IfAvailable"}
        settings |= {"command": str(plugin) if name in PLUGINS else name, "installHint": f"Install {name} first"}
        self.plane.write_kubeconfig(plugin.with_suffix(".conf"), {"exec": settings})
        return {"KUBECONFIG": str(plugin.with_suffix(".conf")), "PLUGIN": str(plugin)}

    def log_in_without_terminal(self) -> str:
        for name, words in {
            "expired": "Your session has expired. Run: cloud login",
            "password": "There is no terminal to ask in",
            "absent": "executable absent not found; Install absent first",
            "code": "Open https://login.test/device and enter WDJB-MJHT",
        }.items():
            result = self.run(self.put(), **self.log_in_with(name))
            expect(result.returncode and result.stderr.count(words) == 1, f"the plugin {name} gives {result.stderr}")
        return "without a terminal, the message quotes each of four plugins"

    def log_in_on_terminal(self) -> str:
        for name, words, keys, status in [
            ("code", b"enter WDJB-MJHT", b"", 0),
            ("code", b"enter WDJB-MJHT", b"\x03", 130),
            ("password", b"Your password? ", b"sesame\n", 0),
            ("expired", b"Run: cloud login", b"", 2),
            ("absent", b"Install absent first", b"", 2),
        ]:
            variables = self.log_in_with(name)
            script = 'cd; trap : INT; "$@"; echo "status $?."; read -r _'
            terminal = Terminal(["sh", "-c", script, "sh", *self.put()], 200, 50, self.environment | variables)
            try:
                terminal.wait(words, 60)
                terminal.send(keys)
                if name == "code" and not keys:
                    Path(f"{variables['PLUGIN']}.browser").write_text("\n")
                terminal.wait(b"status ", 60)
                screen = terminal.text()
                expect(b"status %d." % status in screen and screen.count(words) == 1, f"{name} shows {screen!r}")
            finally:
                terminal.end()
        return "on a terminal, a plugin shows a code, asks for a password, or gives its reason"

    def lose_a_member(self) -> str:
        kubelet, node = self.plane.kubelet, self.plane.nodes[2]
        log = self.home / "alerts.log"
        command = ["quarterdeck", "attach", *self.target, "--plain"]

        def starts(since: int) -> list[float]:
            return [forward.at for forward in kubelet.forwards[since:] if forward.pod == f"etcd-{node.name}"]

        with spawn(command, log, self.environment, self.home) as console:
            try:
                require(lambda: re.search(SERVES, log.read_text()), "the console's first status", 120)
                before = len(kubelet.forwards)
                self.plane.processes[node.name].kill()
                require(lambda: len(starts(before)) >= RESTARTS, f"{RESTARTS} starts of kubectl", 120)
                pauses = [round(later - first, 1) for first, later in itertools.pairwise(starts(before))]
                expect(min(pauses[-2:]) > LONGEST_PAUSE_SECONDS - 1, f"kubectl starts after pauses of {pauses} s")
                outage = log.read_text()
                self.plane.start(node)
                require(lambda: re.search(SERVES, log.read_text()[len(outage) :]), "the member's return", 120)
            finally:
                console.kill()
        expect("cp3 down: connection refused" in outage and "kubectl" not in outage, f"the console printed {outage}")
        ports = {forward.port for forward in kubelet.forwards}
        expect(ports == {2379}, f"kubectl forwarded the ports {ports}")
        eventually(lambda: not running_forwards(), 30)
        expect(not running_forwards(), f"the killed console left {running_forwards()}")
        return f"a dead member is down, and kubectl starts after pauses of {pauses} s"
