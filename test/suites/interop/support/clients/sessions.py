"""The sessions of test/suites/interop/clients/redirection.test.ts. Each input line has a name and client URLs."""
import os
import sys
import threading

import etcd3

clients = {}


def client_of(urls):
    if urls not in clients:
        # The library joins its host and port to a gRPC target, which can be a list of addresses.
        host, port = ('ipv4:' + urls.replace('http://', '')).rsplit(':', 1)
        options = [('grpc.lb_policy_name', 'round_robin'), ('grpc.use_local_subchannel_pool', 1)]
        clients[urls] = etcd3.client(host, port, grpc_options=options)
        # Wait until the client is connected to every endpoint.
        seen = set()
        while len(seen) < len(urls.split(',')):
            seen.add(clients[urls].get_response('key').header.member_id)
    return clients[urls]


def session(name, urls):
    result = 'ok'
    try:
        client = client_of(urls)
        if name.startswith('serializable'):
            client.kvstub.Range(etcd3.etcdrpc.RangeRequest(key=b'key', serializable=True))
        else:
            for number in range(6):
                client.put(f'{name}{number}', '')
                assert client.get(f'{name}{number}')[1].version == 1
    except Exception as error:
        result = repr(error)
    os.write(1, f'{name} {result}\n'.encode())


for line in sys.stdin:
    threading.Thread(target=session, args=line.split(), daemon=True).start()
