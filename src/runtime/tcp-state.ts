import { Socket } from 'node:net'
import { constants } from 'node:os'
import type { Writable } from 'node:stream'
import { isRuntimeTuningEnabled } from './tuning.js'

interface Handle {
  /** The TCP handle of a TLS socket. */
  readonly _parent?: Handle
  readonly bytesWritten?: number
  readonly writeQueueSize?: number
  getpeername?(address: object): number
}

function tcpHandleOf(socket: Socket): Handle | null {
  const own = isRuntimeTuningEnabled() ? (Reflect.get(socket, '_handle') as Handle | null) : null
  return own?._parent ?? own
}

/** Whether the kernel has dropped the connection, and how much of the current write is left. */
export function tcpStateOf(socket: Socket): Readonly<{ isReset: boolean; unsentBytes: number }> {
  const handle = tcpHandleOf(socket)
  const isReset = handle?.getpeername?.({}) === -constants.errno.ENOTCONN
  return { isReset, unsentBytes: handle?.writeQueueSize ?? 0 }
}

/** How many bytes the kernel has accepted. Without runtime tuning, those of completed writes. */
export function bytesPassedToKernel(socket: Socket): number {
  const { bytesWritten, writeQueueSize = 0 } = tcpHandleOf(socket) ?? {}
  if (bytesWritten === undefined) return socket.bytesWritten - socket.writableLength
  return bytesWritten - writeQueueSize
}

/**
 * Destroys a stream. A TCP connection is reset, which frees its send queue in the kernel at once.
 * With TLS, only the underlying socket can send the reset.
 */
export function resetConnection(stream: Writable): void {
  const socket: unknown = (isRuntimeTuningEnabled() && Reflect.get(stream, '_parent')) || stream
  const isTcp = socket instanceof Socket && !('encrypted' in socket) && !!socket.remotePort
  // While a shutdown is pending, the reset fails and Node.js leaks the descriptor.
  const isShuttingDown =
    stream.writableEnded && stream.writableLength === 0 && !stream.writableFinished
  if (isTcp && !socket.destroyed && !isShuttingDown) socket.resetAndDestroy()
  stream.destroy()
}
