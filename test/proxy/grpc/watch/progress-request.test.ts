// Goal: a progress notification never claims too much, and never moves a watch back. Method: watches with given revisions.
import { expect, test } from 'vitest'
import { revision } from '../../../../src/base/ids.js'
import { ProgressRequest } from '../../../../src/proxy/grpc/watch/progress-request.js'
import { ResponseHeader } from '../../../../src/wire/rpc.js'

test('it waits for the slowest watch, and notifies each watch alone if one is ahead', () => {
  const slow = { id: 0, startRevision: 0, syncedRevision: 5, eventRevision: 5 }
  const ahead = { id: 1, startRevision: 0, syncedRevision: 12, eventRevision: 12 }
  const future = { id: 2, startRevision: 50, syncedRevision: 0, eventRevision: 0 }
  const sent: string[] = []
  const request = new ProgressRequest({
    watches: () => [slow, ahead, future],
    ask: () => undefined,
    send: ({ watchId, header }) => sent.push(`${watchId}: ${header?.revision}`),
  })
  request.start(ResponseHeader.create({ revision: revision(10) }))
  expect(sent).toEqual([])
  slow.syncedRevision = 11
  request.check()
  request.check()
  expect(sent).toEqual(['0: 11', '1: 12'])
})
