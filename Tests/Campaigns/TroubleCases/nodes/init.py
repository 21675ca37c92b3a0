"""Process 1 of a node. It reaps orphans, and logs each line of its input to the journal as systemd does for a unit.

`journalctl -u` accepts such lines only from process 1.
"""

import signal
import socket
import sys

signal.signal(signal.SIGCHLD, signal.SIG_IGN)
journal = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
print("ready", flush=True)
for line in sys.stdin:
    entry = f"SYSLOG_IDENTIFIER=systemd\nUNIT=etcd.service\nPRIORITY=5\nMESSAGE={line}"
    journal.sendto(entry.encode(), "/run/systemd/journal/socket")
