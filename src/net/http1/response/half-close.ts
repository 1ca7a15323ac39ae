import type { IncomingMessage, ServerResponse } from 'node:http'

/**
 * Treats a half-close as a disconnect and destroys the response. For calls that may block
 * indefinitely; by default the server still responds after a half-close.
 */
export function destroyOnHalfClose({ socket }: IncomingMessage, response: ServerResponse): void {
  const end = (): void => void response.destroy()
  socket.once('end', end)
  // The connection may carry many more requests.
  response.once('close', () => socket.off('end', end))
  if (socket.readableEnded) end()
}
