import type { Socket } from 'node:net'
import { sleep } from '../timers.js'

/** Ends the connections that have unsent data, and waits up to `graceMs` for it to be flushed. */
export async function finishWriting(open: Iterable<Socket>, graceMs: number): Promise<void> {
  const busy = [...open].filter((socket) => socket.writableLength > 0)
  if (busy.length === 0) return
  const finished = busy.map(
    (socket) =>
      new Promise<void>((resolve) => {
        socket.once('close', resolve)
        socket.end(resolve)
      }),
  )
  const timeout = new AbortController()
  await Promise.race([Promise.all(finished), sleep(graceMs, timeout.signal)])
  timeout.abort()
}
