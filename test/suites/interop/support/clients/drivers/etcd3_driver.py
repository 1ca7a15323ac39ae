"""The driver of python-etcd3."""

import queue

import etcd3

import protocol as p


def main():
    options = [('grpc.max_receive_message_length', -1)] if p.IS_LARGE else None
    client = etcd3.client(p.HOST, p.PORT, user=p.USERNAME, password=p.PASSWORD, grpc_options=options)
    # grpcio rejects call credentials without TLS. The token is also in the metadata.
    client.call_credentials = client.watcher._credentials = None
    if p.IS_LIST:
        for value, meta in client.get_prefix(p.PREFIX):
            p.show('PUT', meta.key, meta.mod_revision, value)
        return
    responses = queue.Queue()
    client.add_watch_prefix_callback(p.PREFIX, responses.put, start_revision=p.REVISION, prev_kv=p.WANTS_PREVIOUS)
    p.say('ready')
    while True:
        response = responses.get()
        if isinstance(response, Exception):
            raise response
        for event in response.events:
            kind = 'PUT' if isinstance(event, etcd3.events.PutEvent) else 'DELETE'
            p.show(kind, event.key, event.mod_revision, event.value, event.prev_value)


p.run(main)
