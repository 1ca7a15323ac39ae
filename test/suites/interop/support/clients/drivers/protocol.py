"""The variables and the output of a driver, as test/suites/interop/clients/delivery/driver.ts describes them."""

import os
import zlib
from urllib.parse import urlparse

HOST, PORT = urlparse(os.environ['ENDPOINT']).hostname, urlparse(os.environ['ENDPOINT']).port
SCHEME = urlparse(os.environ['ENDPOINT']).scheme
IS_BEHIND_PROXY = bool(os.environ.get('BEHIND_PROXY'))
PREFIX = os.environ['PREFIX']
REVISION = int(os.environ['REVISION']) or None
USERNAME, PASSWORD = os.environ['USERNAME'] or None, os.environ['PASSWORD'] or None
IS_LIST = os.environ['CALL'] == 'list'
IS_LARGE = bool(os.environ['LARGE'])
WANTS_PREVIOUS = bool(os.environ['PREVIOUS'])


def say(line):
    """Writes one line at once, so that threads do not mix their output."""
    os.write(1, f'{line}\n'.encode())


def show(kind, key, revision, value, previous=b''):
    """Reports an event or a listed key. The key and the values are bytes."""
    say(f'{kind} {key.decode()} {revision} {zlib.crc32(value)} {zlib.crc32(previous)}')


def run(main):
    """Reports the exception that ends `main`."""
    try:
        main()
    except Exception as error:
        say('error ' + ' '.join(repr(error).split()))
