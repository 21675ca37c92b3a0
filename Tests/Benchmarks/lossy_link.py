"""A link that delays and loses IP packets, so that TCP retransmits and slows down as on a real one.

Not every kernel has netem, so the packets pass through a TUN device. It swaps the addresses of each packet, which
leaves the checksums valid. A client that dials FAR_HOST therefore reaches a server that listens on NEAR_HOST.
"""

import ctypes
import fcntl
import os
import random
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path
from queue import SimpleQueue

NEAR_HOST = "192.0.2.1"
FAR_HOST = "192.0.2.2"
DEVICE = "lossy"
CLONE_NEWNET = 0x40000000
TUNSETIFF = 0x400454CA
TUN_WITHOUT_PACKET_INFO = 0x1001


class LossyLink:
    """Moves the calling thread into an empty network namespace for good. Start servers and clients afterwards."""

    def __init__(self, round_trip, loss):
        """`loss` is the share of the packets that each direction drops."""
        self.delay, self.loss = round_trip / 2, loss
        self.packets = SimpleQueue()
        if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
            sys.exit("a lossy link needs a network namespace: run this as root")
        self.device = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", DEVICE.encode(), TUN_WITHOUT_PACKET_INFO))
        # The default queue of 500 packets would add losses of its own.
        commands = [
            "link set lo up",
            f"address add {NEAR_HOST} peer {FAR_HOST} dev {DEVICE}",
            f"link set {DEVICE} txqueuelen 20000 up",
        ]
        subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)
        self.congestion_control = Path("/proc/sys/net/ipv4/tcp_congestion_control").read_text().strip()
        for work in (self.receive, self.send):
            threading.Thread(target=work, daemon=True).start()

    def receive(self):
        while True:
            packet = os.read(self.device, 1 << 16)
            is_ipv4 = packet[0] >> 4 == 4
            if is_ipv4 and random.random() >= self.loss:
                swapped = packet[:12] + packet[16:20] + packet[12:16] + packet[20:]
                self.packets.put((time.monotonic() + self.delay, swapped))

    def send(self):
        while True:
            due, packet = self.packets.get()
            if (rest := due - time.monotonic()) > 0:
                time.sleep(rest)
            os.write(self.device, packet)
