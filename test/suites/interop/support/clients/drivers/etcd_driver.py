"""The driver of python-etcd, a client of the v2 API."""

import etcd

import protocol as p


def show(kind, node, previous=None):
    value, previous_value = ((getattr(each, 'value', None) or '').encode() for each in (node, previous))
    p.show(kind, node.key.encode(), node.modifiedIndex, value, previous_value)


def main():
    client = etcd.Client(p.HOST, p.PORT, username=p.USERNAME, password=p.PASSWORD)
    if p.IS_LIST:
        for node in client.read(p.PREFIX, recursive=True, sorted=True).leaves:
            show('PUT', node)
        return
    index = p.REVISION or client.read(p.PREFIX).etcd_index + 1
    p.say('ready')
    for event in client.eternal_watch(p.PREFIX, index, recursive=True):
        previous = getattr(event, '_prev_node', None) if p.WANTS_PREVIOUS else None
        show('DELETE' if event.action == 'delete' else 'PUT', event, previous)


p.run(main)
