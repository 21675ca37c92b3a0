"""Members of etcd on nodes, as kubeadm or a systemd unit runs them. The supervisors are imitated."""

import json
import signal
import subprocess
import threading
from datetime import UTC, datetime
from pathlib import Path

from .. import certificates, network
from ..cases import Case
from ..member import Member
from ..programs import Programs
from ..sandbox import DATA, LOGS
from .machine import PYTHON, Machine

# kubelet keeps the logs of the current container and of the one before it.
KEPT_CONTAINERS = 2


class NodeMember(Member):
    """Also listens on the loopback address, for clients and for metrics, as kubeadm sets it up."""

    def __init__(self, number: int, case: Case, programs: Programs, has_journal: bool) -> None:
        super().__init__(number, case, programs)
        self.machine = Machine(number, programs, has_journal)
        self.listen_client_urls.insert(0, self.client_url.replace(network.address(number), network.LOOPBACK))
        self.flags.append(f"--listen-metrics-urls=http://{network.LOOPBACK}:{network.METRICS_PORT}")


class PodMember(NodeMember):
    """Has a static pod's manifest, and a log file of kubelet for each start."""

    def __init__(self, number: int, case: Case, programs: Programs) -> None:
        super().__init__(number, case, programs, has_journal=False)
        self.pod_logs = self.machine.logs / f"pods/kube-system_etcd-{self.name}_x/etcd"
        self.pod_logs.mkdir(parents=True)
        self.starts = 0

    def launch(self, flags: list[str]) -> subprocess.Popen[bytes]:
        self.machine.write("/etc/kubernetes/manifests/etcd.yaml", manifest(flags))
        process = self.machine.spawn([*self.wrapper, self.programs.etcd, *flags], subprocess.PIPE)
        (self.pod_logs / f"{self.starts - KEPT_CONTAINERS}.log").unlink(missing_ok=True)
        threading.Thread(target=self.copy_log, args=(process, self.starts), daemon=True).start()
        self.starts += 1
        return process

    def copy_log(self, process: subprocess.Popen[bytes], start: int) -> None:
        with (
            open(self.pod_logs / f"{start}.log", "wb", buffering=0) as pod_log,
            open(LOGS / f"{self.name}.log", "ab", buffering=0) as whole_log,
            process.stdout,
        ):
            for line in process.stdout:
                pod_log.write(f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%f}000Z stderr F ".encode() + line)
                whole_log.write(line)


class UnitMember(NodeMember):
    """Has its settings in an environment file, and its log in the journal."""

    def __init__(self, number: int, case: Case, programs: Programs) -> None:
        super().__init__(number, case, programs, has_journal=True)
        self.supervisor: threading.Thread | None = None
        # The next SIGKILL counts as one of the OOM killer.
        self.is_out_of_memory = False

    def launch(self, flags: list[str]) -> subprocess.Popen[bytes]:
        variables = [variable(flag) for flag in flags]
        pair = {"CERT": certificates.OPERATOR, "KEY": certificates.KEY}
        for_etcdctl = [f"ETCDCTL_{part}={self.certificates / file.name}" for part, file in pair.items()]
        self.machine.write("/etc/etcd.env", "\n".join([*variables, *for_etcdctl, ""]))
        self.machine.log_as_systemd("Starting etcd.service - etcd...")
        service = [*PYTHON, str(Path(__file__).with_name("service.py"))]
        command = [*service, *self.wrapper, "env", *variables, *for_etcdctl, self.programs.etcd]
        process = self.machine.spawn(command, subprocess.DEVNULL)
        self.supervisor = threading.Thread(target=self.log_end, args=(process,), daemon=True)
        self.supervisor.start()
        return process

    def log_end(self, process: subprocess.Popen[bytes]) -> None:
        status = process.wait()
        for line in systemd_lines(status, self.is_out_of_memory) if self.machine.init.poll() is None else []:
            self.machine.log_as_systemd(f"etcd.service: {line}")

    def kill(self) -> None:
        super().kill()
        if self.supervisor:
            self.supervisor.join()

    def cut_power(self) -> None:
        self.machine.cut_power()
        self.kill()

    def save_log(self) -> None:
        (LOGS / f"{self.name}.log").write_text(self.machine.journal("--unit=etcd", "--output=short-iso-precise"))


LAYOUTS: dict[str, type[Member]] = {"none": Member, "kubeadm": PodMember, "unit": UnitMember}


def manifest(flags: list[str]) -> str:
    folders = {"etcd-data": str(DATA), "etcd-certs": str(certificates.DIRECTORY)}
    container = {"name": "etcd", "image": "registry.test/etcd:3", "command": ["etcd", *flags]}
    container["volumeMounts"] = [{"name": volume, "mountPath": path} for volume, path in folders.items()]
    volumes = [{"name": volume, "hostPath": {"path": path}} for volume, path in folders.items()]
    metadata = {"name": "etcd", "namespace": "kube-system", "labels": {"component": "etcd"}}
    spec = {"hostNetwork": True, "containers": [container], "volumes": volumes}
    return json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}, indent=1)


def variable(flag: str) -> str:
    key, _, value = flag.removeprefix("--").partition("=")
    return f"ETCD_{key.upper().replace('-', '_')}={value or 'true'}"


def systemd_lines(status: int, is_out_of_memory: bool) -> list[str]:
    """The lines of systemd 252 about the end of a unit's process."""
    if status == 0:
        return ["Deactivated successfully."]
    if status > 0:
        label = {1: "FAILURE", 2: "INVALIDARGUMENT"}.get(status, "n/a")
        return [f"Main process exited, code=exited, status={status}/{label}", "Failed with result 'exit-code'."]
    killed = f"Main process exited, code=killed, status={-status}/{signal.Signals(-status).name.removeprefix('SIG')}"
    if is_out_of_memory:
        return ["A process of this unit has been killed by the OOM killer.", killed, "Failed with result 'oom-kill'."]
    return [killed, "Failed with result 'signal'."]
