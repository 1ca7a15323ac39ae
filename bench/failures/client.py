"""The Python client of the failure benchmark; see clients.mjs. Arguments: the timeout in seconds, then the endpoints."""
import itertools
import json
import sys
import threading
import time
from urllib.parse import urlparse

import grpc

INTERVAL_SECONDS = 0.02
# A RangeRequest with the key "python", and a PutRequest with that key and 1,000 bytes.
GET = b'\x0a\x06python'
PUT = GET + b'\x12\xe8\x07' + b'v' * 1000

timeout = float(sys.argv[1])
target = 'ipv4:' + ','.join(urlparse(url).netloc for url in sys.argv[2:])
channel = grpc.insecure_channel(target, [('grpc.lb_policy_name', 'round_robin')])
put = channel.unary_unary('/etcdserverpb.KV/Put')
get = channel.unary_unary('/etcdserverpb.KV/Range')
phases = [[]]
stopped = threading.Event()


def run():
    started = time.monotonic()
    for number, (method, request) in enumerate(itertools.cycle([(put, PUT), (get, GET)]), 1):
        phases[-1].append(method.future(request, timeout=timeout))
        if stopped.wait(started + number * INTERVAL_SECONDS - time.monotonic()):
            return


for _ in range(30):
    put(PUT, timeout=60, wait_for_ready=True)
print('ready', flush=True)
sys.stdin.readline()
caller = threading.Thread(target=run)
caller.start()
for _ in sys.stdin:
    phases.append([])
stopped.set()
caller.join()
counts = [{'calls': len(calls), 'failed': sum(call.exception() is not None for call in calls)} for calls in phases]
print(json.dumps({'phases': counts}))
