// Goal: a blocking error is followed by a hint, even for scripts. Method: errors and the client's
// last attempt, worded as by etcd's members and Go client.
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

test('a rejected request gets a hint only in interactive use', () => {
  const reached = { attempt: '', endpoints }
  expect(blockingErrorHint('etcdserver: permission denied', reached)).toBeUndefined()
  expect(errorHint('etcdserver: permission denied', reached)).toContain('user get NAME')
})
