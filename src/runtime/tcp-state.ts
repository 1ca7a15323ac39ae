import type { Socket } from 'node:net'
import { constants } from 'node:os'
import { isRuntimeTuningEnabled } from './tuning.js'

interface Handle {
  /** The TCP handle of a TLS socket. */
  readonly _parent?: Handle
  readonly writeQueueSize?: number
  getpeername?(address: object): number
}

/** Whether the kernel has dropped the connection, and how much of the current write is left. */
export function tcpStateOf(socket: Socket): Readonly<{ isReset: boolean; unsentBytes: number }> {
  const own = isRuntimeTuningEnabled() ? (Reflect.get(socket, '_handle') as Handle | null) : null
  const handle = own?._parent ?? own
  const isReset = handle?.getpeername?.({}) === -constants.errno.ENOTCONN
  return { isReset, unsentBytes: handle?.writeQueueSize ?? 0 }
}
