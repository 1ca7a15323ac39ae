"""The driver of Patroni's etcd3 layer, which caches a prefix and lists it again whenever its watch ends."""

import threading
from base64 import b64decode

from patroni.dcs.etcd3 import Etcd3, KVCache
from patroni.postgresql.mpp import Null

import protocol as p

ended = threading.Event()


def show(kind, kv):
    p.show(kind, b64decode(kv['key']), kv['mod_revision'], b64decode(kv.get('value', '')))


def observe_cache():
    """Reports each list that fills the cache, and each later event that the cache takes."""
    watch, take_message, take_event = KVCache._do_watch, KVCache._process_message, KVCache._process_event

    def on_watch(cache, revision):
        if p.IS_LIST or hasattr(cache, 'listed_revision'):
            if not p.IS_LIST:
                p.say('reset')
            for kv in cache.copy():
                show('PUT', kv)
        cache.listed_revision = int(revision)
        try:
            watch(cache, revision)
        finally:
            ended.set()

    def on_message(cache, message):
        take_message(cache, message)
        if message.get('result', {}).get('created'):
            p.say('ready')

    def on_event(cache, event):
        take_event(cache, event)
        # The watch starts at the revision of the list, not after it.
        if int(event['kv']['mod_revision']) > cache.listed_revision:
            show(event.get('type', 'PUT'), event['kv'])

    KVCache._do_watch, KVCache._process_message, KVCache._process_event = on_watch, on_message, on_event


def main():
    observe_cache()
    namespace, scope = p.PREFIX.strip('/').split('/')
    dcs = Etcd3({
        'host': f'{p.HOST}:{p.PORT}', 'username': p.USERNAME, 'password': p.PASSWORD,
        'namespace': namespace, 'scope': scope, 'name': 'driver', 'ttl': 600, 'loop_wait': 10,
        'retry_timeout': 90 if p.IS_LARGE else 10, 'use_proxies': p.IS_BEHIND_PROXY,
    }, Null())
    ended.wait()
    # As in Patroni's main loop, this fails if the cache cannot be filled again.
    while not threading.Event().wait(1):
        try:
            dcs.get_cluster()
        except Exception as error:
            p.say(f'warning {error!r}')


p.run(main)
