"""A session of etcd3gw, which speaks JSON to the gateway; prints a line for each step that went as expected.

Arguments: host and port of a member.
"""

import sys
import threading

from etcd3gw.client import Etcd3Client

client = Etcd3Client(host=sys.argv[1], port=int(sys.argv[2]), api_path='/v3/', timeout=10)


def step(name, condition):
    """Ends with exit code 1 when the condition does not hold."""
    if not condition:
        print(f'FAILED {name}', flush=True)
        sys.exit(1)
    print(f'ok {name}', flush=True)


step('put and get', client.put('k', 'v') and client.get('k') == [b'v'])
step('create only what is new', client.create('new', '1') and not client.create('new', '2'))
step('replace', client.replace('k', 'v', 'w') and client.get('k') == [b'w'])

lease = client.lease(ttl=60)
client.put('leased', 'x', lease=lease)
step('lease', lease.ttl() > 50 and lease.keys() == [b'leased'] and lease.refresh() > 50)
step('revoke', lease.revoke() and client.get('leased') == [])

events, cancel = client.watch('k')
threading.Timer(0.2, lambda: client.put('k', 'seen')).start()
step('watch', next(events)['kv']['value'] == b'seen')
cancel()

step('prefix', [value for value, _ in client.get_prefix('k')] == [b'seen'])
step('delete', client.delete('k') and client.get('k') == [])
with client.lock('lock', ttl=10) as lock:
    step('lock', lock.is_acquired())
print('done')
