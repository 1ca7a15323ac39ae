// Goal: a blocking error is followed by a hint, even for scripts. Method: errors worded as by
// etcd's members. connection-hints.test.ts covers the hints about connections.
import { expect, test } from 'vitest'
import { blockingErrorHint, errorHint } from '../../../../src/cmd/etcdctl/session/error-hints.js'

const reached = { attempt: '', endpoints: ['127.0.0.1:2379'] }

test.each([
  ['etcdserver: user name is empty', '--user NAME[:PASSWORD]'],
  ['etcdserver: no leader', 'etcdctl doctor'],
])('%s: %s', (message, hint) => {
  expect(blockingErrorHint(message, reached)).toContain(hint)
  expect(errorHint(message, reached)).toContain(hint)
})

test('a rejected request gets a hint only in interactive use', () => {
  expect(blockingErrorHint('etcdserver: permission denied', reached)).toBeUndefined()
  expect(errorHint('etcdserver: permission denied', reached)).toContain('user get NAME')
})
