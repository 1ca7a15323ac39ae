// Goal: an idle connection gets one keep-alive probe every 15 s, and not ten in ten seconds. Method: record what is set on
// real sockets, with a fake clock for the versions of Node.js that cannot set the interval.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, Socket } from 'node:net'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { enableKeepAlive, ProbePacer } from '../../src/runtime/tcp-keep-alive.js'
import { linuxTest } from '../support/systems.js'

afterEach(() => void vi.useRealTimers())

test('the pacer enables keep-alive for less than a second in every 15 s, until the socket closes', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'], now: 0 })
  const socket = new Socket()
  const pacer = new ProbePacer()
  pacer.add(socket)
  pacer.add(socket)
  const changes: [boolean | undefined, number][] = []
  vi.spyOn(socket, 'setKeepAlive').mockImplementation((isOn) => {
    changes.push([isOn, Date.now()])
    return socket
  })
  vi.advanceTimersByTime(30_000)
  expect(changes).toEqual([
    [true, 250],
    [false, 500],
    [true, 15_250],
    [false, 15_500],
  ])
  await once(socket.destroy(), 'close')
  expect(vi.getTimerCount()).toBe(0)
})

linuxTest(
  'a dialed socket is set up once it is connected, and never with the default interval',
  async () => {
    const server = createServer((accepted) => accepted.destroy()).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
    onTestFinished(() => {
      socket.destroy()
      server.close()
    })
    const hasInterval = socket.setKeepAlive.length === 4
    const setKeepAlive = vi.spyOn(socket, 'setKeepAlive')
    enableKeepAlive(socket)
    expect(setKeepAlive).not.toHaveBeenCalled()
    await once(socket, 'connect')
    expect(setKeepAlive.mock.calls).toEqual([hasInterval ? [true, 30_000, 15_000, 10] : [false]])
  },
)
