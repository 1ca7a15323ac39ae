// Goal: a socket is paired with its own metadata in any order of arrival, and nothing leaks.
// Method: random interleavings of the two channels, in which some descriptors are lost.
import type { Socket } from 'node:net'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { SocketHandoffs } from '../../../src/server/workers/socket-handoffs.js'

test('each connection gets its own socket, or none if its descriptor was lost', () => {
  const ids = [0, 1, 2, 3, 4, 5]
  const events = ids.flatMap((id) => [true, false].map((isSocket) => ({ id, isSocket })))
  const orders = fc.shuffledSubarray(events, { minLength: events.length })
  fc.assert(
    fc.property(orders, fc.subarray(ids), (order, lost) => {
      const sockets = ids.map((id) =>
        lost.includes(id) ? undefined : ({ id } as unknown as Socket),
      )
      const paired: [number, Socket | undefined][] = []
      const handoffs = new SocketHandoffs(({ id }, socket) => paired.push([id, socket]))
      for (const { id, isSocket } of order) {
        if (isSocket) handoffs.onSocket(id, sockets[id])
        else handoffs.onMetadata({ id, protocol: 0, initialBytes: new Uint8Array(0) })
      }
      expect(paired.sort(([a], [b]) => a - b)).toEqual(ids.map((id) => [id, sockets[id]]))
      expect(handoffs.pendingCount).toBe(0)
    }),
  )
})
