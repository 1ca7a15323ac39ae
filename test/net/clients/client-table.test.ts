// Goal: the table of clients attributes traffic to the right user, stays bounded, and knows how far
// back it is complete. Method: connections without a network, on a manual clock.
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { CallMeter } from '../../../src/net/clients/call-meter.js'
import type { ClientConnection } from '../../../src/net/clients/client-connection.js'
import { ClientTable, DISCONNECTED_CLIENTS_MAX } from '../../../src/net/clients/client-table.js'

function createTable() {
  const clock = { nowMs: 0 }
  const table = new ClientTable(() => clock.nowMs)
  const connect = (remoteAddress: string): ClientConnection =>
    table.connect({ remoteAddress, remotePort: 7 })
  return { clock, table, connect }
}

function call(connection: ClientConnection, user: string, library = 'lib'): void {
  const meter = new CallMeter(connection, { metadata: () => library })
  meter.identify(user, false)
  meter.finish()
}

test('the clients that left first are dropped, and the list says from when it is complete', () => {
  const { clock, table, connect } = createTable()
  call(connect('stays'), '')
  for (let at = 1; at <= DISCONNECTED_CLIENTS_MAX + 10; at++) {
    clock.nowMs = at
    connect(`host-${at}`).close()
  }
  const { clients, completeMs, dropped } = table.list(0)
  expect([clients.length, dropped]).toEqual([DISCONNECTED_CLIENTS_MAX + 1, 10])
  expect([clients[0]?.host, clients.at(-1)?.host]).toEqual(['stays', 'host-11'])
  expect(completeMs).toBe(clock.nowMs - 10)
  expect(table.list(3)).toMatchObject({ completeMs: 2, dropped: DISCONNECTED_CLIENTS_MAX + 8 })
})

test('one connection cannot fill the table with user agents or users', () => {
  const { table, connect } = createTable()
  const connection = connect('::ffff:10.0.0.1')
  for (let at = 0; at < 100; at++) call(connection, '', `${at}`.repeat(1000))
  expect(table.list(0).clients).toMatchObject([
    { address: '10.0.0.1:7', library: '0'.repeat(128), calls: 100 },
  ])
  for (let at = 0; at < 2 * DISCONNECTED_CLIENTS_MAX; at++) call(connection, `user-${at}`)
  expect(table.list(0).clients.length).toBeLessThanOrEqual(DISCONNECTED_CLIENTS_MAX + 8)
})

test('traffic counts for one to two sample intervals', () => {
  const { clock, table, connect } = createTable()
  const connection = connect('a')
  const seen = [3, 1, 0].map((count) => {
    for (let at = 0; at < count; at++) call(connection, 'ann')
    clock.nowMs += 5000
    table.sample()
    const { clients, windowMs } = table.list(0)
    return [clients[0]?.calls, windowMs]
  })
  expect(seen).toEqual([3, 1, 0].map((count) => [count, 5000]))
})

test('the users of one HTTP connection each get their own requests and bytes', () => {
  const { table, connect } = createTable()
  const connection = connect('proxy')
  const socket = Object.assign(new PassThrough(), { bytesRead: 0, bytesWritten: 0 })
  connection.addHttpSocket(socket)
  for (const user of ['ann', 'bob', 'ann', 'bob']) {
    const size = user === 'ann' ? 1000 : 1
    socket.bytesRead += size
    connection.countRequest(user === 'ann')
    connection.identify(user)
    socket.bytesWritten += 2 * size
  }
  // The bytes of the request at the first change of user count for the previous one.
  expect(table.list(0).clients).toMatchObject([
    { user: 'ann', calls: 2, writes: 2, writtenBytes: 2001, readBytes: 4000 },
    { user: 'bob', calls: 2, writes: 0, writtenBytes: 1, readBytes: 4 },
  ])
})
