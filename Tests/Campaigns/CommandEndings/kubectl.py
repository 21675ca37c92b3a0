"""A stand-in for kubectl, with the messages of the real one. It runs as a copy in the folder of a lab.

The pods are in pods.json. The file `hung` makes the API server hang, and the file `closed` makes it close connections.
"""

import os
import signal
import socket
import sys
import threading

FOLDER = os.path.dirname(os.path.abspath(__file__))
POLL_SECONDS = 0.25


def fail(*lines: str) -> None:
    print(*lines, sep="\n", file=sys.stderr, flush=True)
    os._exit(1)


def reach_api_server(complaint: str = "error: lost connection to pod") -> None:
    """Returns only if the API server works."""
    while os.path.exists(f"{FOLDER}/hung"):
        signal.pause()
    if os.path.exists(f"{FOLDER}/closed"):
        fail(complaint)


def copy(source: socket.socket, sink: socket.socket) -> None:
    try:
        while data := source.recv(65536):
            reach_api_server()
            sink.sendall(data)
    except OSError:
        # A reset ends the stream, as a close does.
        pass
    try:
        sink.shutdown(socket.SHUT_WR)
    except OSError:
        # The other side has closed first.
        pass


def forward(target: int) -> None:
    listener = socket.create_server(("127.0.0.1", 0))
    listener.settimeout(POLL_SECONDS)
    port = listener.getsockname()[1]
    print(f"Forwarding from 127.0.0.1:{port} -> {target}", flush=True)
    while True:
        reach_api_server()
        try:
            client = listener.accept()[0]
        except TimeoutError:
            continue
        print(f"Handling connection for {port}", flush=True)
        server = socket.socket()
        if server.connect_ex(("127.0.0.1", target)) != 0:
            cause = f"error forwarding port {target} to pod 0, uid : connect: connection refused"
            fail(f"an error occurred forwarding {port} -> {target}: {cause}", "error: lost connection to pod")
        for source, sink in ((client, server), (server, client)):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=copy, args=(source, sink), daemon=True).start()


def print_file(path: str) -> None:
    if not os.path.isfile(path):
        fail("command terminated with exit code 1")
    with open(path) as file:
        print(file.read(), end="", flush=True)


def main() -> None:
    reach_api_server("Unable to connect to the server: EOF")
    match [word for word in sys.argv[1:] if not word.startswith("--")]:
        case ["get"] if "--raw=/api" in sys.argv:
            print("{}")
        case ["get", "pods"]:
            print_file(f"{FOLDER}/pods.json")
        case ["exec", _, "cat", path]:
            print_file(path)
        case ["logs", _] if "--previous" in sys.argv:
            fail("Error from server (BadRequest): previous terminated container not found")
        case ["logs", pod]:
            print_file(f"{FOLDER}/{pod.removeprefix('etcd-')}.log")
            # The log has no further lines, so no failed write ends this process.
            while "--follow" in sys.argv:
                signal.pause()
        case ["port-forward", _, ports]:
            forward(int(ports.removeprefix(":")))
        case words:
            fail(f"error: unknown command {words}")


if __name__ == "__main__":
    main()
