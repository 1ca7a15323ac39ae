"""The sessions of test/interop/clients/redirection.test.ts. Each input line has a name and a client URL."""
import os
import sys
import threading
from urllib.parse import urlparse

import etcd3


def session(name, url):
    result = 'ok'
    try:
        client = etcd3.client(urlparse(url).hostname, urlparse(url).port)
        for number in range(6):
            client.put(f'{name}{number}', '')
            assert client.get(f'{name}{number}')[1].version == 1
    except Exception as error:
        result = repr(error)
    os.write(1, f'{name} {result}\n'.encode())


for line in sys.stdin:
    threading.Thread(target=session, args=line.split(), daemon=True).start()
