/**
 * Transfers open sockets between threads of the process. Node.js has no API for this, but libuv can
 * send a descriptor over a unix socket, as `child_process` does between processes: the receiver
 * gets a duplicate. Both ends must be in IPC mode, so the sender wraps the descriptor of the
 * accepted connection in a new handle.
 * Each descriptor is attached to a message that holds the socket's id. At the open-file limit the
 * kernel delivers the message without the descriptor, so the receiver learns which socket was lost.
 */
import { randomBytes } from 'node:crypto'
import { createServer, type Server, Socket } from 'node:net'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { getSystemErrorName } from 'node:util'
import { invariant } from '../base/invariant.js'

/** The `Pipe` type that can carry descriptors (IPC mode). */
const WITH_DESCRIPTORS = 2
const SECRET_BYTES = 32
/** A message is one 32-bit socket id in hexadecimal. */
const MESSAGE_BYTES = 8

/** The part of libuv's handles that is used here. */
export interface Handle {
  readonly fd: number
  readonly constructor: new (type: number) => Handle
  pendingHandle?: Handle | null
  onread: (bytes: ArrayBuffer | undefined) => void
  open(fd: number): number
  readStart(): number
  readStop(): number
  close(): void
  writeLatin1String(request: WriteRequest, text: string, handle?: Handle): number
  listen(backlog: number): number
  /** `status` is 0, or a negative errno. */
  onconnection: (status: number, accepted: Handle | undefined) => void
}

interface WriteRequest {
  /** Receives 0, or a negative errno. */
  oncomplete: (status: number) => void
}

/** The libuv handle of a socket or server; undefined once that is closed. */
export const handleOf = (owner: Socket | Server): Handle | undefined =>
  (Reflect.get(owner, '_handle') as Handle | null) ?? undefined

/** Where the receiving thread connects, and the secret that authenticates it. */
export interface SocketChannelAddress {
  readonly path: string
  readonly secret: string
}

/**
 * Never released: the wrapping handle closes the descriptor of each of these sockets, and a second
 * close could hit an unrelated file.
 */
const retired: Socket[] = []

/** A handle that waits to be sent. */
interface Outgoing {
  readonly id: number
  readonly given: Handle
  readonly done: (error: Error | undefined) => void
}

/** The sending end of the channel. */
export class SocketChannel {
  readonly address: SocketChannelAddress
  readonly #server: Server
  /** Dropped at the close: a retired socket refers to this channel, and must not keep its owner. */
  #events: Readonly<{ onOpen: () => void; onFailure: (error: Error) => void }> | undefined
  #channel: Socket | undefined
  #handle: Handle | undefined
  readonly #requestType = writeRequestType()
  /**
   * The first one is being written. They go one at a time because libuv stalls the writes that are
   * queued after a failed one. The connection limit bounds their number.
   */
  readonly #outgoing: Outgoing[] = []

  /** `onOpen`: sockets can be sent. `onFailure`: the channel could not be opened. */
  constructor(onOpen: () => void, onFailure: (error: Error) => void) {
    this.#events = { onOpen, onFailure }
    const name = `etcd-${randomBytes(16).toString('hex')}`
    // Linux has abstract socket names, which need no file.
    const path = process.platform === 'linux' ? `\0${name}` : join(tmpdir(), name)
    this.address = { path, secret: randomBytes(SECRET_BYTES).toString('hex') }
    this.#server = createServer((socket) => this.#admit(socket))
    this.#server.on('error', (error) => this.#events?.onFailure(error))
    // Otherwise, in a worker of `node:cluster`, the primary process would listen.
    this.#server.listen({ path, exclusive: true })
    this.#server.unref()
  }

  /**
   * Sends a socket with a 32-bit `id` and closes this thread's descriptor. The caller hands over
   * any bytes that it has already read. `done` is called once; after an error the connection is
   * closed and the receiver never sees the id. Returns false, without calling `done`, if the socket
   * is already closed or the channel is not open.
   */
  send(socket: Socket, id: number, done: Outgoing['done']): boolean {
    const given = handleOf(socket)
    if (given === undefined || this.#handle === undefined) return false
    given.readStop()
    // Detach the handle, so that nothing can make the socket read again.
    Reflect.set(socket, '_handle', null)
    this.sendDuplicate(given, id, (error) => {
      given.close()
      socket.destroy()
      done(error)
    })
    return true
  }

  /**
   * Sends a descriptor, and leaves the handle open. `done` is called once, with an error if the
   * handle or the channel is closed.
   */
  sendDuplicate(given: Handle, id: number, done: Outgoing['done']): void {
    if (this.#outgoing.push({ id, given, done }) === 1) this.#writeNext()
  }

  close(): void {
    this.#server.close()
    this.#events = undefined
    this.#handle = undefined
    this.#channel?.destroy()
  }

  #writeNext(): void {
    const [next] = this.#outgoing
    if (next === undefined) return
    const request = new this.#requestType()
    request.oncomplete = (status) => {
      this.#outgoing.shift()
      this.#writeNext()
      next.done(status < 0 ? new Error(`sendmsg: ${getSystemErrorName(status)}`) : undefined)
    }
    const message = next.id.toString(16).padStart(MESSAGE_BYTES, '0')
    const code = this.#handle?.writeLatin1String(request, message, next.given)
    if (code !== 0) process.nextTick(request.oncomplete, code ?? -constants.errno.EPIPE)
  }

  /** Accepts the first connection that sends the secret as the receiving thread. */
  #admit(socket: Socket): void {
    let received = ''
    socket.on('error', () => socket.destroy())
    socket.on('data', (chunk) => {
      received += chunk.toString('latin1')
      const { secret } = this.address
      if (received !== secret && secret.startsWith(received)) return
      if (received !== secret || this.#channel !== undefined) {
        socket.destroy()
        return
      }
      this.#server.close()
      this.#open(socket)
    })
  }

  #open(socket: Socket): void {
    const accepted = handleOf(socket)
    invariant(accepted !== undefined, 'a connection that sent data has a handle')
    accepted.readStop()
    retired.push(socket)
    const handle = new accepted.constructor(WITH_DESCRIPTORS)
    const code = handle.open(accepted.fd)
    if (code !== 0) {
      this.#events?.onFailure(new Error(`a local socket could not be opened again: error ${code}`))
      this.close()
      return
    }
    const channel = new Socket({ handle, readable: false, manualStart: true } as object)
    channel.on('error', () => undefined)
    channel.unref()
    this.#channel = channel
    this.#handle = handle
    this.#events?.onOpen()
  }
}

/** The internal class of write requests, which only `process.binding` exposes. */
function writeRequestType(): new () => WriteRequest {
  type Binding = (name: string) => { readonly WriteWrap: new () => WriteRequest }
  const { noDeprecation } = process
  // The host of an embedded member may run with `--pending-deprecation --throw-deprecation`.
  Reflect.set(process, 'noDeprecation', true)
  try {
    return (Reflect.get(process, 'binding') as Binding)('stream_wrap').WriteWrap
  } finally {
    Reflect.set(process, 'noDeprecation', noDeprecation)
  }
}

/**
 * The receiving end. Calls `onSocket` once for each id that was sent, with a socket that does not
 * read yet, or with undefined if the descriptor was lost. The result closes with the channel.
 */
export function receiveSockets(
  address: SocketChannelAddress,
  onSocket: (id: number, socket: Socket | undefined) => void,
): Socket {
  return receiveHandles(address, (id, handle) =>
    onSocket(id, handle && new Socket({ handle, manualStart: true } as object)),
  )
}

/** Like `receiveSockets`, but the caller owns the bare handles. */
export function receiveHandles(
  { path, secret }: SocketChannelAddress,
  onHandle: (id: number, handle: Handle | undefined) => void,
): Socket {
  const handle = new (pipeType())(WITH_DESCRIPTORS)
  const channel = new Socket({ handle, manualStart: true } as object)
  handle.onread = (bytes) => {
    const received = handle.pendingHandle ?? undefined
    handle.pendingHandle = null
    // The kernel ends a read after a message with a descriptor, even if it drops the descriptor.
    // In a read of any other length, the owner of a descriptor would be a guess.
    if (bytes?.byteLength !== MESSAGE_BYTES) {
      received?.close()
      channel.destroy()
      return
    }
    const id = Number.parseInt(Buffer.from(bytes).toString('latin1'), 16)
    onHandle(id, received)
  }
  channel.connect({ path }, () => channel.write(secret, 'latin1'))
  return channel
}

/** The internal `Pipe` class, taken from the handle of a throwaway unix socket. */
function pipeType(): new (type: number) => Handle {
  const socket = new Socket()
  socket.on('error', () => undefined)
  socket.connect({ path: '/nowhere' })
  const handle = handleOf(socket)
  socket.destroy()
  invariant(handle !== undefined, 'a socket that connects has a handle')
  return handle.constructor
}
