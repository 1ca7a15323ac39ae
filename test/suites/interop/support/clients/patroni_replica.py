"""The DCS calls of an idle Patroni replica, which starts on one member. It prints the leader's name in each loop.

Usage: patroni_replica.py HOST:PORT NAME
"""

import sys
import time

from patroni.dcs.etcd3 import Etcd3

config = {
    'host': sys.argv[1], 'namespace': 'patroni', 'scope': 'test', 'name': sys.argv[2],
    'ttl': 600, 'loop_wait': 1, 'retry_timeout': 10,
}
try:
    from patroni.postgresql.mpp import Null
    dcs = Etcd3(config, Null())
except ImportError:
    dcs = Etcd3(config)

while True:
    try:
        leader = dcs.get_cluster().leader
        # This renews the lease, and writes only if the data has changed.
        dcs.touch_member({'state': 'running'})
        print(leader.name if leader else 'no leader', flush=True)
    except Exception as error:
        print(repr(error), flush=True)
    time.sleep(0.5)
