// Goal: behind an error that stops everything stands what to do, for scripts too. Method: errors, and what the client said of
// its last attempt, as etcd's members and Go's client word them.
import { expect, test } from 'vitest'
import { blockingErrorHint, errorHint } from '../../../../src/cmd/etcdctl/session/error-hints.js'

const endpoints = ['127.0.0.1:2379']
const LATE = 'context deadline exceeded'

test.each([
  ['etcdserver: user name is empty', '', '--user NAME[:PASSWORD]'],
  ['etcdserver: no leader', '', 'etcdctl doctor'],
  [LATE, `rpc error: code = DeadlineExceeded desc = ${LATE}`, 'may have no leader'],
  [LATE, 'dial tcp 127.0.0.1:2379: connect: connection refused', 'No member listens at 127.0.0.1'],
  [LATE, 'error reading server preface: EOF', 'use https: --endpoints=https://127.0.0.1:2379'],
  [
    LATE,
    'tls: first record does not look like a TLS handshake',
    'use http: --endpoints=http://127.0.0.1:2379',
  ],
  [LATE, 'x509: certificate signed by unknown authority', '--cacert=FILE'],
  [LATE, 'remote error: tls: certificate required', '--cert=FILE --key=FILE'],
])('%s after `%s`: %s', (message, attempt, cure) => {
  expect(blockingErrorHint(message, { attempt, endpoints })).toContain(cure)
  expect(errorHint(message, { attempt, endpoints })).toContain(cure)
})

test('what a request is refused for is explained to persons only', () => {
  const reached = { attempt: '', endpoints }
  expect(blockingErrorHint('etcdserver: permission denied', reached)).toBeUndefined()
  expect(errorHint('etcdserver: permission denied', reached)).toContain('user get NAME')
})
