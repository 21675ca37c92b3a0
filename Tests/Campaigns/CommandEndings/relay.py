"""A TCP relay on 127.0.0.1 that can hang or close its connections."""

import socket
import threading
from contextlib import suppress


class Relay:
    """Without a target port, it accepts each connection and closes it at once."""

    def __init__(self, port: int, target_port: int | None) -> None:
        self.listener = socket.create_server(("127.0.0.1", port), backlog=128)
        self.port: int = self.listener.getsockname()[1]
        # The lock guards `target_port` and `connections`.
        self.lock = threading.Lock()
        self.target_port = target_port
        self.connections: list[socket.socket] = []
        self.is_flowing = threading.Event()
        self.is_flowing.set()
        self.acceptor = threading.Thread(target=self._accept, daemon=True)
        self.acceptor.start()

    def __enter__(self) -> "Relay":
        return self

    def __exit__(self, *_: object) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.acceptor.join()
        self.cut()
        self.is_flowing.set()
        for endpoint in (self.listener, *self.connections):
            endpoint.close()

    def hang(self) -> None:
        """Stops forwarding, and leaves all connections open."""
        self.is_flowing.clear()

    def cut(self) -> None:
        """Closes the current connections and all later ones."""
        with self.lock:
            self.target_port = None
            for connection in self.connections:
                # Its peer may have closed it already.
                with suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        while True:
            try:
                client = self.listener.accept()[0]
            except OSError:
                # __exit__ has shut the listener down.
                return
            with self.lock:
                if self.target_port is None:
                    client.close()
                    continue
                server = socket.create_connection(("127.0.0.1", self.target_port))
                self.connections += [client, server]
            for source, sink in ((client, server), (server, client)):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self._copy, args=(source, sink), daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        with suppress(OSError):
            while data := source.recv(65536):
                self.is_flowing.wait()
                sink.sendall(data)
        self.is_flowing.wait()
        with suppress(OSError):
            sink.shutdown(socket.SHUT_WR)
