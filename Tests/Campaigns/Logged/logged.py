"""Puts a key 20 times a second through the JSON gateway, and logs each call. See Tests/Campaigns/silence.

Argument: endpoints. Each call has a new connection, and takes the next endpoint. A failed call is not repeated.
"""

import itertools
import sys
import time
import urllib.request

for endpoint in itertools.cycle(sys.argv[1].split(",")):
    began = time.time()
    try:
        urllib.request.urlopen(f"http://{endpoint}/v3/kv/put", b'{"key":"YQ==","value":"Yg=="}', timeout=2).read()
        result = "true"
    except OSError:
        result = "false"
    print(int(began * 1000), int(time.time() * 1000), result, flush=True)
    time.sleep(max(0, began + 0.05 - time.time()))
