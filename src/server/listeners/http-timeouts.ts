import type { Server } from 'node:http'

/**
 * Enables `headersTimeout` and `requestTimeout`, which Node.js enforces only after a server emits
 * `listening`. These servers are handed their connections and never listen, so the event is emitted
 * here. It has no other effect.
 */
export function enableHttpTimeouts(server: Server): void {
  server.emit('listening')
}
