"""Runs its arguments as systemd runs the unit etcd.service: with the output connected to journald."""

import os
import socket
import sys

stream = socket.socket(socket.AF_UNIX)
stream.connect("/run/systemd/journal/stdout")
# The identifier, the unit, the priority, and four switches. journald takes the unit from root, if no cgroup names one.
stream.sendall(b"etcd\netcd.service\n6\n1\n0\n0\n0\n")
os.dup2(stream.fileno(), 1)
os.dup2(stream.fileno(), 2)
os.execvp(sys.argv[1], sys.argv[1:])
