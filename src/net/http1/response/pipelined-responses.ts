import type { ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'

/** The responses of each connection that wait for earlier ones. */
const waiting = new WeakMap<Duplex, Set<ServerResponse>>()

/**
 * Makes a pipelined response emit `close` if its connection closes before its turn. Node.js emits
 * the event only for the current response, so a pipelined watch would never be cancelled.
 */
export function closeWithConnection(response: ServerResponse): void {
  if (response.socket !== null) return
  const { socket } = response.req
  const known = waiting.get(socket)
  const responses = known ?? new Set<ServerResponse>()
  responses.add(response)
  response.once('socket', () => responses.delete(response))
  if (known !== undefined) return
  waiting.set(socket, responses)
  socket.once('close', () => {
    for (const abandoned of responses) abandoned.destroy().emit('close')
  })
}
