import Foundation

/// A program named `kubectl` that knows one pod, and prints what kubectl does. It comes first in this process's PATH.
///
/// Contexts: `prod` may do everything, `viewer` may not list pods, `lister` may not run anything in them. The image in
/// `prod` has a shell but no `cat`. The kubelet of `lost` is down. `k0s` does not have pods or nodes.
final class KubectlStandIn {
    static let pod = "etcd-cp1"
    private let folder: String

    /// - Parameter flags: those of the pod's etcd, which runs on this machine.
    init(in folder: String, etcd flags: [String]) throws {
        self.folder = folder + "/kubectl"
        try FileManager.default.createDirectory(atPath: self.folder, withIntermediateDirectories: true)
        let command = try String(decoding: JSONEncoder().encode(["etcd"] + flags), as: UTF8.self)
        let pod = #"{"kind": "Pod", "metadata": {"name": "\#(Self.pod)"}, "spec": {"containers": [{"name": "etcd", "command": \#(command)}]}, "status": {"phase": "Running"}}"#
        try #"{"apiVersion": "v1", "items": [\#(pod)], "kind": "List", "metadata": {"resourceVersion": ""}}"#
            .write(toFile: self.folder + "/pods.json", atomically: true, encoding: .utf8)
        try Self.script.write(toFile: self.folder + "/kubectl", atomically: true, encoding: .utf8)
        chmod(self.folder + "/kubectl", 0o755)
        setenv("PATH", self.folder + ":" + (ProcessInfo.processInfo.environment["PATH"] ?? ""), 1)
        // The system's kubectl would know no context, whatever happens.
        setenv("KUBECONFIG", "/dev/null", 1)
    }

    /// The API server loses the pod, and does not find it until `restore`.
    func cut() throws {
        try "".write(toFile: folder + "/pending", atomically: true, encoding: .utf8)
        let pid = try String(contentsOfFile: folder + "/forward.pid", encoding: .utf8)
        kill(pid_t(pid)!, SIGUSR1)
    }

    func restore() throws { try FileManager.default.removeItem(atPath: folder + "/pending") }

    private static let script = #"""
        #!/usr/bin/env python3
        import json, os, signal, socket, subprocess, sys, threading

        folder = os.path.dirname(os.path.abspath(__file__))
        options = dict(word[2:].split("=", 1) for word in sys.argv[1:] if word.startswith("--") and "=" in word)
        words = [word for word in sys.argv[1:] if not word.startswith("--")]
        context, namespace = options["context"], options.get("namespace", "default")


        def fail(*lines):
            print(*lines, sep="\n", file=sys.stderr, flush=True)
            os._exit(1)


        def forbid(what, verb, resource):
            fail(f'Error from server (Forbidden): {what} is forbidden: User "{context}" cannot {verb} resource "{resource}" in API group "" in the namespace "{namespace}"')


        def forward(target):
            if os.path.exists(folder + "/pending"):
                fail("error: unable to forward port because pod is not running. Current status=Pending")
            if context == "lost":
                fail("error: error upgrading connection: error dialing backend: "
                     "dial tcp 10.0.0.1:10250: connect: connection refused")
            listener = socket.create_server(("127.0.0.1", 0))
            port = listener.getsockname()[1]
            signal.signal(signal.SIGUSR1, lambda *_: fail("error: lost connection to pod"))
            with open(folder + "/forward.pid", "w") as file:
                file.write(str(os.getpid()))
            print(f"Forwarding from 127.0.0.1:{port} -> {target}", flush=True)
            while True:
                client = listener.accept()[0]
                print(f"Handling connection for {port}", flush=True)
                try:
                    server = socket.create_connection(("127.0.0.1", target))
                except ConnectionRefusedError:
                    fail(
                        f"E1224 17:00:00.000000    4711 portforward.go:424] an error occurred forwarding {port} -> {target}: error forwarding port {target} to pod 0, uid : "
                        f"exit status 1: socat[1] E connect(5, AF=2 127.0.0.1:{target}, 16): Connection refused",
                        "error: lost connection to pod",
                    )
                for source, sink in ((client, server), (server, client)):
                    threading.Thread(target=copy, args=(source, sink), daemon=True).start()


        def copy(source, sink):
            try:
                while data := source.recv(65536):
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_WR)
            except OSError:
                pass


        if context not in ("prod", "viewer", "lister", "lost", "k0s"):
            fail(f'error: context "{context}" does not exist')
        elif options.get("raw") == "/api":
            print("{}")
        elif words == ["version"]:
            print(json.dumps({"serverVersion": {"gitVersion": "v1.34.1+k0s" if context == "k0s" else "v1.34.1"}}))
        elif words == ["get", "endpointslices"]:
            print(json.dumps({"items": [{"endpoints": [{"addresses": ["10.0.0.9"]}]}]}))
        elif words == ["get", "nodes"] or context == "k0s":
            print(json.dumps({"items": []}))
        elif words == ["get", "pods"] and options["output"] == "json":
            if context == "viewer":
                forbid("pods", "list", "pods")
            with open(folder + "/pods.json") as file:
                pods = json.load(file)
            if (namespace, options.get("selector")) != ("kube-system", "component=etcd"):
                pods["items"] = []
            print(json.dumps(pods, indent=4))
        elif words[:2] == ["exec", "etcd-cp1"] and options["container"] == "etcd":
            if context == "lister":
                forbid('pods "etcd-cp1"', "create", "pods/exec")
            if words[2] != "sh":
                fail("error: Internal error occurred: error executing command in container: "
                     f'exec: "{words[2]}": executable file not found in $PATH: unknown')
            if status := subprocess.run(words[2:]).returncode:
                fail(f"command terminated with exit code {status}")
        elif words == ["logs", "etcd-cp1"] and options["container"] == "etcd" and int(options["tail"]) > 0:
            print("the run before" if "--previous" in sys.argv else "this run")
        elif words[:2] == ["port-forward", "pod/etcd-cp1"] and options["address"] == "127.0.0.1":
            forward(int(words[2].removeprefix(":")))
        else:
            fail(f"error: unknown command {words}")

        """#
}
