// Goal: the client port responds to malformed HTTP as Go's server does. Method: send the same bytes
// to etcd with --enable-v2 and to our member, and compare status line, headers and body, except
// dates and counters.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { exchangeForAnswer } from '../support/clients/raw-http.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'

const FORM = 'Content-Type: application/x-www-form-urlencoded'
const KIB = 1024
const lines = (...text: readonly string[]): string => `${text.join('\r\n')}\r\n`
/** A request with `Connection: close`. */
const request = (first: string, ...headers: readonly string[]): string =>
  lines(first, 'Host: x', ...headers, 'Connection: close', '')
const withBody = (first: string, body: string, ...headers: readonly string[]): string =>
  request(first, FORM, `Content-Length: ${body.length}`, ...headers) + body
const bytes = (text: string): string => Buffer.from(text, 'utf8').toString('latin1')
/** A write without a body. */
const put = (target: string, ...headers: readonly string[]): string =>
  request(`PUT ${target} HTTP/1.1`, ...headers)

const REQUESTS: Readonly<Record<string, string>> = {
  'no host': lines('GET /v2/keys/ HTTP/1.1', 'Connection: close', ''),
  'no host on a page': lines('GET /version HTTP/1.1', 'Connection: close', ''),
  'two hosts': request('GET /v2/keys/ HTTP/1.1', 'Host: y'),
  'a host with a blank': lines('GET /v2/keys/ HTTP/1.1', 'Host: a b', 'Connection: close', ''),
  'an empty host': lines('GET /v2/keys/ HTTP/1.1', 'Host:', 'Connection: close', ''),
  'a negative length': request('PUT /v2/keys/n HTTP/1.1', FORM, 'Content-Length: -1'),
  'a length that is none': request('PUT /v2/keys/n HTTP/1.1', FORM, 'Content-Length: x'),
  'a header without a colon': request('GET /v2/keys/n HTTP/1.1', 'nonsense'),
  'another transfer encoding': request('GET /v2/keys/n HTTP/1.1', 'Transfer-Encoding: foo'),
  'another expectation': withBody('PUT /v2/keys/n HTTP/1.1', 'value=1', 'Expect: other'),
  'a body that waits to be asked for': withBody(
    'PUT /v2/keys/n HTTP/1.1',
    'value=1',
    'Expect: 100-continue',
  ),
  'a body in pieces': `${request('PUT /v2/keys/n HTTP/1.1', FORM, 'Transfer-Encoding: chunked')}7\r\nvalue=2\r\n0\r\n\r\n`,
  'a body of no length': request('PUT /v2/keys/n HTTP/1.1', FORM),
  'no head at all of a change of members': request(
    'POST /v2/members HTTP/1.1',
    'Content-Type: application/json',
  ),
  'a head of 20 KiB': request('GET /v2/keys/none HTTP/1.1', `X-A: ${'y'.repeat(20 * KIB)}`),
  'a head of 200 KiB': request('GET /v2/keys/none HTTP/1.1', `X-A: ${'y'.repeat(200 * KIB)}`),
  'a head of 2 MiB': request('GET /v2/keys/none HTTP/1.1', `X-A: ${'y'.repeat(2048 * KIB)}`),
  'bytes in a path to read': request(bytes('GET /v2/keys/ä%20ö HTTP/1.1')),
  'bytes in a path to write': withBody(bytes('PUT /v2/keys/ä?x=ö HTTP/1.1'), bytes('value=ü')),
  'bytes in a path to move on from': request(bytes('GET /v2/keys//ä HTTP/1.1')),
  'bytes in a path of something else': request(bytes('DELETE /v2/members/ä HTTP/1.1')),
  'bytes in a path that is waited for': request(
    bytes('GET /v2/keys/ä?wait=true&waitIndex=1 HTTP/1.1'),
  ),
  // Except Content-Length: Go rejects an empty one since 1.22, as Node does.
  ...Object.fromEntries(
    ['Content-Type', 'Authorization', 'Origin', 'Accept', 'Expect', 'Upgrade']
      .concat('Connection', 'Transfer-Encoding', 'TE', 'Trailer', 'X-Forwarded-For')
      .flatMap((name) => [
        [`an empty ${name} of a key`, put(`/v2/keys/${name}?value=query`, `${name}:`)],
        [`an empty ${name} of a user`, put('/v2/auth/users/e', `${name}: `)],
        [`an empty ${name} of a member`, put('/v2/members/1', `${name}:`)],
      ]),
  ),
  'an empty type in front of another one': put('/v2/keys/typed', 'Content-Type:', FORM),
  'bytes that are no text in a path': request('GET /v2/keys/%FF%e2%82/x HTTP/1.1'),
  'bytes that are no text in a path to move on from': request('GET //v2/keys/%FF HTTP/1.1'),
  'bytes that are no text as they are': request('DELETE /v2/keys/\xff\xe2 HTTP/1.1'),
  'a redirect that looks like a host': request('GET //\\evil.test HTTP/1.1'),
  'a target with a host': request('GET http://y/v2/keys/none HTTP/1.1'),
  'a fragment': request('GET /v2/keys/none#x HTTP/1.1'),
  'an OPTIONS request': request('OPTIONS /v2/members HTTP/1.1'),
  'a page that is not there': request('GET /nothing HTTP/1.1'),
  'three requests at once':
    lines('GET /v2/keys/none HTTP/1.1', 'Host: x', '') +
    lines('GET /v2/auth/enable HTTP/1.1', 'Host: x', '') +
    request('GET /v2/keys/none2 HTTP/1.1'),
}

/** Each response as its unordered header lines and its body. */
function comparable(text: string): unknown {
  const masked = text
    .replace(/^Date: .*\r\n/gm, '')
    .replace(/(X-Etcd-Cluster-Id|X-Raft-Index|X-Raft-Term): \w+/g, '$1: some')
    .replace(/"(id|leader)":"[0-9a-f]+"/g, '"$1":"ID"')
    // Go 1.26 and our member redirect with a different status code.
    .replace(/^HTTP\/1\.1 30[17] .*/gm, 'a redirect')
    .replace(/>(Moved Permanently|Temporary Redirect)</g, '>a redirect<')
    .replace(/^Content-Length: \d+(?=(?:\r\n\S.*)*\r\n\r\n<a href)/gm, 'Content-Length: some')
  return masked.split('\r\n\r\n').map((part) => part.split('\r\n').sort())
}

describeWith(['daemon', 'etcd'], 'malformed HTTP headers and bodies', () => {
  const clusters: Cluster[] = []

  beforeAll(async () => {
    for (const kind of ['etcd', 'ours'] as const) {
      const flags = ['--enable-v2']
      clusters.push(await Cluster.start({ name: `http-heads-${kind}`, kinds: [kind], flags }))
    }
  })
  afterAll(async () => {
    for (const cluster of clusters) await cluster.destroy()
  })

  test('get the same responses as from etcd', async () => {
    const urls = clusters.map(({ members }) => members[0]?.clientUrl ?? '')
    const [expected, actual] = await Promise.all(
      urls.map(async (url) => {
        const seen: Record<string, unknown> = {}
        for (const [name, text] of Object.entries(REQUESTS)) {
          seen[name] = comparable(await exchangeForAnswer(url, Buffer.from(text, 'latin1')))
        }
        return seen
      }),
    )
    expect(actual).toEqual(expected)
  })
})
