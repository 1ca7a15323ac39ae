import { type ChildProcess, spawn } from 'node:child_process'
import type { Server } from 'node:net'
import { BACKLOG } from './backlog.js'
import { isRuntimeTuningEnabled } from './tuning.js'

/** The descriptor of the listening socket in the child process. */
const KEPT_FD = 4
/** The child's program. Its `Socket` only provides a handle, and neither reads nor writes. */
const PROGRAM = `
const { Socket } = require('node:net')
const kept = new Socket({ fd: ${KEPT_FD}, readable: false, writable: false, manualStart: true })
process.on('SIGINT', () => undefined)
process.once('message', () => process.send('kept', kept._handle, () => process.disconnect()))
`

/** The descriptor of a listening server, or undefined if it does not listen. */
function descriptorOf(server: Server): number | undefined {
  const handle: unknown = Reflect.get(server, '_handle')
  const fd: unknown = typeof handle === 'object' && handle !== null && Reflect.get(handle, 'fd')
  return typeof fd === 'number' && fd >= 0 ? fd : undefined
}

/**
 * Stops a server from accepting while new clients queue in the kernel's backlog, as they do with
 * etcd. Node.js accepts every connection for as long as the socket is open, so a child process
 * holds the socket meanwhile. The child exits when it has returned the socket, or with this
 * process.
 */
export class BacklogKeeper {
  readonly #server: Server
  readonly #child: ChildProcess
  /** Resolves when the child has exited, and a socket that it returned has arrived. */
  readonly #closed: Promise<void>

  private constructor(server: Server, child: ChildProcess) {
    this.#server = server
    this.#child = child
    this.#closed = new Promise((resolve) => child.once('close', () => resolve()))
  }

  /** Stops accepting. Returns undefined, and changes nothing, if that is not possible. */
  static hold(server: Server): BacklogKeeper | undefined {
    const fd = isRuntimeTuningEnabled() ? descriptorOf(server) : undefined
    if (fd === undefined) return undefined
    try {
      const child = spawn(process.execPath, ['-e', PROGRAM], {
        stdio: ['ignore', 'ignore', 'ignore', 'ipc', fd],
        // The Node.js of the release archive finds a library through this variable.
        env: { LD_LIBRARY_PATH: process.env.LD_LIBRARY_PATH },
      })
      child.on('error', () => undefined)
      if (child.pid === undefined) return undefined
      server.close()
      return new BacklogKeeper(server, child)
    } catch {
      return undefined
    }
  }

  /** Resumes accepting. False means that the socket was lost and must be bound again. */
  release(): Promise<boolean> {
    const child = this.#child
    return new Promise((resolve) => {
      child.once('message', (_, handle) => {
        if (handle === undefined) resolve(false)
        else this.#server.listen({ _handle: handle }, BACKLOG, () => resolve(true))
      })
      // Has no effect once the promise is resolved.
      this.#closed.then(() => setImmediate(resolve, false))
      if (child.exitCode !== null || child.signalCode !== null || !child.connected) resolve(false)
      else child.send('release', (error) => error !== null && resolve(false))
    })
  }

  /** Closes the child's socket, which drops the waiting clients. */
  drop(): Promise<void> {
    this.#child.kill('SIGKILL')
    return this.#closed
  }
}
