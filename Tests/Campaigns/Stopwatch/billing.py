"""Puts and gets with python-etcd3, and prints a line for each call. See Tests/Campaigns/latency."""

import itertools
import random
import sys
import time

import etcd3

host, port = sys.argv[1].split(":")
client = etcd3.client(host=host, port=int(port), timeout=5)
for kind in itertools.cycle(("put", "get")):
    time.sleep(random.uniform(0.01, 0.04))
    key, start, is_answered = f"/invoices/{random.randrange(50)}", time.perf_counter(), True
    try:
        client.put(key, "open") if kind == "put" else client.get(key)
    except etcd3.exceptions.Etcd3Exception:
        is_answered = False
    took = time.perf_counter() - start
    print(kind, time.time(), took * 1000, str(is_answered).lower(), flush=True)
