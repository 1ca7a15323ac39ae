// Goal: clients that require a leader get an error when the cluster loses it, but not when one
// member fails. Method: the test ends the watch's streams.
import { expect, test, vi } from 'vitest'
import { errors } from '../../../../src/base/errors.js'
import type { EtcdClient } from '../../../../src/client/client.js'
import { ClientError } from '../../../../src/client/client-error.js'
import { Feed } from '../../../../src/client/lease/feed.js'
import { STATUS } from '../../../../src/net/grpc/status.js'
import type { CallContext } from '../../../../src/ports/rpc.js'
import { LeaderWatch } from '../../../../src/proxy/grpc/upstream/leader-watch.js'

test('only a lost leader is reported, once, and only to clients that require one', async () => {
  const streams: Feed<never>[] = []
  const stream = (): object => {
    const responses = new Feed<never>(1)
    streams.push(responses)
    return { responses }
  }
  const watch = new LeaderWatch({ stream } as unknown as EtcdClient)
  const call = (hasleader?: string): CallContext =>
    ({ metadata: () => hasleader }) as unknown as CallContext
  const lost: string[] = []
  watch.guard(call('true'), () => lost.push('asked'))
  watch.guard(call(), () => lost.push('did not ask'))
  watch.guard(call('true'), () => lost.push('has ended'))()
  const watching = watch.start()
  const end = async (message: string): Promise<void> => {
    const count = streams.length
    streams.at(-1)?.end(new ClientError({ status: STATUS.UNAVAILABLE, message }))
    await vi.waitFor(() => expect(streams.length).toBe(count + 1), 20_000)
  }
  await end('connection reset')
  expect(lost).toEqual([])
  await end(errors.NO_LEADER.message)
  await end(errors.NO_LEADER.message)
  expect(lost).toEqual(['asked'])
  watch.stop()
  streams.at(-1)?.end()
  await watching
})
