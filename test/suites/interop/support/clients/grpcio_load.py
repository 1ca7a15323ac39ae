"""One channel of grpcio under load, beside a watch that must see every put. Usage: grpcio_load.py HOST:PORT PUTS"""
import queue
import sys
import threading

import grpc
from etcd3.etcdrpc import rpc_pb2 as rpc, rpc_pb2_grpc as services

WORKERS = 16
address, puts = sys.argv[1], int(sys.argv[2])
channel = grpc.insecure_channel(address)
kv, lease, watch = (stub(channel) for stub in (services.KVStub, services.LeaseStub, services.WatchStub))

requests = queue.Queue()
requests.put(rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=b'load/', range_end=b'load0')))
events = watch.Watch(iter(requests.get, None))
assert next(events).created
granted = lease.LeaseGrant(rpc.LeaseGrantRequest(TTL=600)).ID


def work(worker):
    """Puts, and keep-alives whose stream is cancelled after its answer."""
    for at in range(puts // WORKERS):
        kv.Put(rpc.PutRequest(key=b'load/%d' % worker, value=b'v' * 1000))
        if at % 4 == 0:
            renewal = lease.LeaseKeepAlive(iter([rpc.LeaseKeepAliveRequest(ID=granted)]))
            assert next(renewal).TTL == 600
            renewal.cancel()


threads = [threading.Thread(target=work, args=(worker,)) for worker in range(WORKERS)]
for thread in threads:
    thread.start()
expected = puts // WORKERS * WORKERS
seen = 0
while seen < expected:
    seen += len(next(events).events)
for thread in threads:
    thread.join()
kv.Range(rpc.RangeRequest(key=b'load/0'), metadata=[('x-large', 'v' * 200_000)])
print('ok', seen, 'events')
