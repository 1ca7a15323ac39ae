"""The driver of etcd3gw, which parses each HTTP chunk of a watch as one response."""

from base64 import b64decode

from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher

import protocol as p


def show(event):
    kv, previous = event['kv'], b64decode(event.get('prev_kv', {}).get('value', ''))
    p.show(event.get('type', 'PUT'), kv['key'], kv['mod_revision'], kv.get('value', b''), previous)


def main():
    client = Etcd3Client(host=p.HOST, port=p.PORT, protocol=p.SCHEME, api_path='/v3/')
    if p.USERNAME:
        login = client.post(client.get_url('/auth/authenticate'), json={'name': p.USERNAME, 'password': p.PASSWORD})
        client.session.headers['Authorization'] = login['token']
    if p.IS_LIST:
        for value, kv in client.get_prefix(p.PREFIX):
            p.show('PUT', kv['key'], kv['mod_revision'], value)
        return
    end = p.PREFIX[:-1] + chr(ord(p.PREFIX[-1]) + 1)
    watcher = Watcher(client, p.PREFIX, show, range_end=end, start_revision=p.REVISION or 0, prev_kv=p.WANTS_PREVIOUS)
    p.say('ready')
    # The library has no way to tell an application that its reader has ended.
    watcher._executor.shutdown(wait=True)
    p.say('hidden')


p.run(main)
