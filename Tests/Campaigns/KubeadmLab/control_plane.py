"""Three nodes that the real kubeadm sets up, with stacked etcd and a real API server on the first.

Each node has a folder as its root, and a network of its own on a bridge. The first has this process's network.
A member gets the flags of kubeadm's manifest, with its paths below that folder.
"""

import base64
import json
import os
import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from api_server import TOKEN, api_server
from harness.errors import SetupError
from harness.member import spawn
from harness.programs import executable, run, version_line
from harness.waiting import require

from .kubelet import PORT, Container, Kubelet
from .spdy import header_dictionary

BRIDGE = "nodes"
OWN_NETWORK = f"/proc/{os.getpid()}/ns/net"
PODS = "/api/v1/namespaces/kube-system/pods"
KUBEADM_API = "kubeadm.k8s.io/v1beta4"


class Node:
    def __init__(self, number: int, folder: Path, cleanup: ExitStack) -> None:
        self.name = f"cp{number}"
        self.address = f"10.7.0.{number}"
        self.root = folder / self.name
        self.pki = self.root / "etc/kubernetes/pki"
        self.manifest = self.root / "etc/kubernetes/manifests/etcd.yaml"
        self.log = folder / f"{self.name}.log"
        self.pki.mkdir(parents=True)
        self.network = OWN_NETWORK
        if number > 1:
            holder = cleanup.enter_context(spawn(["unshare", "--net", "sleep", "infinity"], self.log))
            cleanup.callback(holder.kill)
            self.network = f"/proc/{holder.pid}/ns/net"
            require(lambda: not os.path.samefile(self.network, OWN_NETWORK), "a node's network")
            link = f"node{holder.pid}"
            run(f"ip link add {link} up master {BRIDGE} type veth peer name {BRIDGE} netns {holder.pid}".split())
        setup = f"link set lo up\nlink set {BRIDGE} up\naddress replace {self.address}/24 dev {BRIDGE}\n"
        run(["nsenter", f"--net={self.network}", "ip", "-batch", "-"], setup)

    def kubeadm(self, *words: str) -> list[str]:
        return ["kubeadm", f"--rootfs={self.root}", *words, "--config=/kubeadm.yaml"]

    def configure(self, *documents: dict[str, object]) -> None:
        texts = (json.dumps({"apiVersion": KUBEADM_API, **document}) for document in documents)
        (self.root / "kubeadm.yaml").write_text("".join(f"---\n{text}\n" for text in texts))

    @property
    def registration(self) -> dict[str, object]:
        registration = {"name": self.name, "criSocket": "unix:///none"}
        return {"nodeRegistration": registration, "timeouts": {"discovery": "30s", "kubernetesAPICall": "30s"}}


class ControlPlane:
    def __init__(self, member: list[str], folder: Path, cleanup: ExitStack) -> None:
        """`member` replaces the word `etcd` in the manifests. Returns when the first node works."""
        self.member = member
        self.cleanup = cleanup
        run(["ip", "link", "add", BRIDGE, "type", "bridge"])
        cleanup.callback(run, ["ip", "link", "delete", BRIDGE])
        self.nodes = [Node(number, folder, cleanup) for number in (1, 2, 3)]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.kubeconfig = folder / "kubeconfig"
        first = self.nodes[0]
        endpoint = {"localAPIEndpoint": {"advertiseAddress": first.address}}
        cluster: dict[str, object] = {
            "kind": "ClusterConfiguration",
            "kubernetesVersion": run(["kubeadm", "version", "--output=short"]).strip(),
            "controlPlaneEndpoint": "127.0.0.1",
            "encryptionAlgorithm": "ECDSA-P256",
        }
        if member == ["etcd"]:
            # kubeadm chooses the flags by the image's version.
            cluster["etcd"] = {"local": {"imageTag": version_line("etcd").split()[-1] + "-0"}}
        first.configure({"kind": "InitConfiguration", **first.registration, **endpoint}, cluster)
        run(first.kubeadm("init", "phase", "certs", "all"))
        run(first.kubeadm("init", "phase", "etcd", "local"))
        dictionary = header_dictionary(executable("kubectl"))
        self.kubelet = Kubelet(first.pki / "apiserver.crt", first.pki / "apiserver.key", dictionary)
        cleanup.callback(self.kubelet.server_close)
        cleanup.callback(self.kubelet.shutdown)
        self.start(first)
        files = {
            "tls-cert-file": "apiserver.crt",
            "tls-private-key-file": "apiserver.key",
            "etcd-cafile": "etcd/ca.crt",
            "etcd-certfile": "apiserver-etcd-client.crt",
            "etcd-keyfile": "apiserver-etcd-client.key",
        }
        flags = [f"--{flag}={first.pki / name}" for flag, name in files.items()]
        flags += ["--disable-admission-plugins=ServiceAccount", "--kubelet-preferred-address-types=InternalIP"]
        server = api_server("kube-apiserver", ["https://127.0.0.1:2379"], *flags, log=folder / "kube-apiserver.log")
        self.server = cleanup.enter_context(server)
        self.write_kubeconfig(self.kubeconfig, {"token": TOKEN})
        require(lambda: self.server.read("/api/v1/namespaces/kube-system"), "the namespace kube-system")
        shutil.copy(self.kubeconfig, first.pki.parent / "admin.conf")
        self.register(first)
        run(first.kubeadm("init", "phase", "upload-config", "all"))
        run(first.kubeadm("init", "phase", "bootstrap-token"))

    def write_kubeconfig(self, path: Path, user: dict[str, object]) -> None:
        authority = base64.b64encode((self.nodes[0].pki / "ca.crt").read_bytes()).decode()
        cluster = {"server": f"https://127.0.0.1:{self.server.port}", "certificate-authority-data": authority}
        entries = {"cluster": cluster, "user": user, "context": {"cluster": "prod", "user": "prod"}}
        lists = {f"{kind}s": [{"name": "prod", kind: entry}] for kind, entry in entries.items()}
        path.write_text(json.dumps({"apiVersion": "v1", "kind": "Config", "current-context": "prod", **lists}))

    def call(self, method: str, path: str, body: object = None) -> Any:
        with self.server.open(method, path, body) as response:
            return json.load(response)

    def static_pod(self, node: Node) -> Any:
        return json.loads(run(["kubectl", "label", "--local", f"--filename={node.manifest}", "a-", "--output=json"]))

    def start(self, node: Node) -> None:
        flags = self.static_pod(node)["spec"]["containers"][0]["command"][1:]
        command = ["nsenter", f"--net={node.network}", *self.member]
        command += [flag.replace("=/", f"={node.root}/") for flag in flags]
        process = self.processes[node.name] = self.cleanup.enter_context(spawn(command, node.log))
        self.cleanup.callback(process.kill)

    def register(self, node: Node) -> None:
        """Creates the node's object and its mirror pod. One kubelet serves all nodes."""
        addresses = [{"type": "InternalIP", "address": self.nodes[0].address}]
        status = {"addresses": addresses, "daemonEndpoints": {"kubeletEndpoint": {"Port": PORT}}}
        self.call("POST", "/api/v1/nodes", {"metadata": {"name": node.name}, "status": status})
        pod = self.static_pod(node)
        pod["metadata"]["name"] = f"etcd-{node.name}"
        pod["spec"]["nodeName"] = node.name
        self.mark_running(self.call("POST", PODS, pod), node, {})

    def mark_running(self, pod: Any, node: Node, mounts: dict[str, Path]) -> None:
        name = pod["metadata"]["name"]
        self.kubelet.containers[name] = Container(node.network, node.log, mounts)
        pod["status"] |= {"phase": "Running", "podIP": node.address, "hostIP": node.address}
        pod["status"]["conditions"] = [{"type": "Ready", "status": "True"}]
        self.call("PUT", f"{PODS}/{name}/status", pod)

    def sync_pods(self) -> list[str]:
        """Starts new pods of busybox, and ends deleted ones. Returns the names of the pods that it has found."""
        pods = self.call("GET", PODS)["items"]
        for pod in pods:
            container = pod["spec"]["containers"][0]
            if "deletionTimestamp" in pod["metadata"]:
                self.call("DELETE", f"{PODS}/{pod['metadata']['name']}?gracePeriodSeconds=0")
            elif pod["status"]["phase"] == "Pending" and container["image"] == "busybox":
                node = next(node for node in self.nodes if node.name == pod["spec"]["nodeName"])
                paths = {volume["name"]: volume["hostPath"]["path"] for volume in pod["spec"]["volumes"]}
                mounts = {mount["mountPath"]: paths[mount["name"]] for mount in container["volumeMounts"]}
                self.mark_running(pod, node, {inside: node.root / path[1:] for inside, path in mounts.items()})
        return [pod["metadata"]["name"] for pod in pods]

    def join(self, node: Node) -> str:
        """Returns kubeadm's log. It adds a learner, writes the manifest, promotes the member and waits for it."""
        shared = ("ca.*", "sa.*", "front-proxy-ca.*", "etcd/ca.*")
        (node.pki / "etcd").mkdir()
        for file in (file for pattern in shared for file in self.nodes[0].pki.glob(pattern)):
            shutil.copy(file, node.pki / file.relative_to(self.nodes[0].pki))
        shutil.copy(self.kubeconfig, node.pki.parent / "admin.conf")
        settings = {
            "discovery": {"file": {"kubeConfigPath": "/etc/kubernetes/admin.conf"}},
            "controlPlane": {"localAPIEndpoint": {"advertiseAddress": node.address}},
        }
        node.configure({"kind": "JoinConfiguration", **node.registration, **settings})
        run(node.kubeadm("join", "phase", "control-plane-prepare", "certs"))
        log = node.log.with_suffix(".kubeadm.log")
        with spawn(node.kubeadm("join", "phase", "etcd-join", "--v=2"), log) as kubeadm:
            self.cleanup.callback(kubeadm.kill)
            require(lambda: kubeadm.poll() is not None or node.manifest.exists(), "kubeadm's manifest", 180)
            if kubeadm.poll() is None:
                self.start(node)
                self.register(node)
                require(lambda: kubeadm.poll() is not None or self.processes[node.name].poll(), "kubeadm's end", 300)
                kubeadm.kill()
        if kubeadm.returncode:
            ends = [file.read_text()[-600:] for file in (log, node.log)]
            raise SetupError("\n".join([f"kubeadm did not join {node.name}:", *ends]))
        return log.read_text()

    def etcdctl(self, *words: str) -> str:
        pki = self.nodes[0].pki / "etcd"
        files = [f"--cacert={pki}/ca.crt", f"--cert={pki}/peer.crt", f"--key={pki}/peer.key"]
        return run(["etcdctl", "--endpoints=https://127.0.0.1:2379", "--command-timeout=60s", *files, *words])
