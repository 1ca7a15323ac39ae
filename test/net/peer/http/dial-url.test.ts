// Goal: every URL that etcd dials is dialed at the same address, and any other text is an unreachable peer.
// Method: a table of URLs, and a request to each unusable one.
import { expect, test } from 'vitest'
import { parseDialUrl } from '../../../../src/net/peer/http/dial-url.js'
import { callPeer } from '../../../../src/net/peer/http/peer-request.js'

test.each([
  ['http://etcd.1:2380', 'etcd.1', '2380', 'etcd.1:2380'],
  ['https://[fe80::1%25eth0]:2380', '[fe80::1%eth0]', '2380', '[fe80::1]:2380'],
  ['http://[::1]', '[::1]', '', '[::1]'],
  [' HTTP://user@a:80?x#y\n', 'a', '80', 'a:80'],
  ['http://%C3%A4€:1', 'ä€', '1', '%C3%A4%E2%82%AC:1'],
  ['http://:2380', '', '2380', ':2380'],
])('%j is dialed', (text, hostname, port, host) => {
  expect(parseDialUrl(text)).toMatchObject({ hostname, port, host, problem: undefined })
})

test.each([
  ['http://127.0.0.1:238000', 'dial tcp: address 238000: invalid port'],
  ['http://a b:1', 'parse "http://a b:1": invalid character " " in host name'],
  ['127.0.0.1:2380', 'first path segment in URL cannot contain colon'],
  ['ftp://a:1', 'unsupported protocol scheme "ftp"'],
  ['unix://', 'http: no Host in request URL'],
  ['', 'unsupported protocol scheme ""'],
])('a request to %j fails with its reason', async (text, reason) => {
  const call = callPeer({
    url: parseDialUrl(text),
    method: 'GET',
    path: '/version',
    agent: { dialTimeoutMs: 30_000 },
    timeoutMs: 30_000,
    responseBytesMax: 100,
  })
  await expect(call).rejects.toThrow(reason)
})
