"""A program in a terminal that a benchmark plays."""
import fcntl, os, pty, re, signal, struct, sys, termios, threading, time


class Terminal:
    def __init__(self, command, columns, rows, environment={}):
        clock, report = os.pipe()
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ.update(TERM="xterm-256color", COLORTERM="truecolor", **environment)
            os.environ.pop("NO_COLOR", None)
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))
            os.write(report, struct.pack("d", time.monotonic()))
            os.execv(command[0], command)
        # The moment of the exec. Python's own fork before it is not the program's time.
        self.started, = struct.unpack("d", os.read(clock, 8))
        os.close(clock); os.close(report)
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))
        self.lock, self.bytes, self.recent, self.arrived = threading.Lock(), 0, b"", threading.Condition()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        """Drains the terminal as fast as it can; the last bytes are kept to look for answers in."""
        while True:
            try: data = os.read(self.fd, 1 << 16)
            except OSError: return
            if not data: return
            now = time.monotonic()
            with self.arrived:
                self.bytes += len(data)
                self.recent = (self.recent + data)[-65536:]
                self.at = now
                self.arrived.notify_all()

    def send(self, keys): os.write(self.fd, keys)

    def forget(self):
        with self.arrived: self.recent = b""

    def wait(self, pattern, seconds=30):
        """When the pattern had arrived; colours and cursor moves between its letters do not matter."""
        deadline = time.monotonic() + seconds
        with self.arrived:
            while True:
                plain = re.sub(rb"\x1b\[[0-9;:?]*[ -/]*[@-~]", b"", self.recent)
                if pattern in plain or pattern in self.recent: return self.at
                if not self.arrived.wait(max(0, deadline - time.monotonic())) and time.monotonic() >= deadline:
                    self.end(); sys.exit(f"the console did not show {pattern.decode()!r} within {seconds} s")

    def ticks(self):
        """Clock ticks used, in all and by thread."""
        def used(path):
            f = open(path).read().rsplit(")", 1)[1].split()
            return int(f[11]) + int(f[12])
        threads = {}
        for task in os.listdir(f"/proc/{self.pid}/task"):
            try:
                name = "interface" if int(task) == self.pid else re.sub(r"[-#]?\d+", "", open(f"/proc/{self.pid}/task/{task}/comm").read().strip())
                threads[name] = threads.get(name, 0) + used(f"/proc/{self.pid}/task/{task}/stat")
            except OSError: pass  # the thread has ended
        return used(f"/proc/{self.pid}/stat"), threads

    def memory(self, field="VmRSS"):
        """MiB now, or with VmHWM at most so far."""
        return next(int(l.split()[1]) / 1024 for l in open(f"/proc/{self.pid}/status") if l.startswith(field))

    def end(self):
        """Once, however often it is called: `wait` does it, too."""
        if not self.pid: return
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        self.pid = 0
