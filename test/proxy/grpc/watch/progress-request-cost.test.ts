// Goal: the cost of a progress request is linear in the number of watches. Method: count how often
// their revisions are read.
import { expect, test, vi } from 'vitest'
import { revision } from '../../../../src/base/ids.js'
import { ProgressRequest } from '../../../../src/proxy/grpc/watch/progress-request.js'
import { ResponseHeader } from '../../../../src/wire/rpc.js'

test.each(['first', 'last'])('watches that catch up from the %s are not rescanned', (from) => {
  let reads = 0
  const synced = new Set<number>()
  const watches = Array.from({ length: 200 }, (_, id) => ({
    id,
    startRevision: 0,
    eventRevision: 0,
    get syncedRevision() {
      reads += 1
      return synced.has(id) ? 2 : 1
    },
  }))
  const send = vi.fn()
  const request = new ProgressRequest({ watches: () => watches, ask: () => undefined, send })
  request.start(ResponseHeader.create({ revision: revision(2) }))
  for (const { id } of from === 'first' ? watches : watches.toReversed()) {
    expect(send).not.toHaveBeenCalled()
    synced.add(id)
    request.check()
  }
  expect(send).toHaveBeenCalledOnce()
  expect(reads).toBeLessThan(10 * watches.length)
})
