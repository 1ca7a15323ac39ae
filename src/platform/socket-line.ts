/**
 * Hands open sockets from one thread of the process to another. Node.js has no way of its own for
 * that, but libuv can send a descriptor through a local socket, as `child_process` does between
 * processes: the receiver gets a descriptor of its own. Both ends must know that descriptors come,
 * so the sending end is made anew around the descriptor of the accepted connection.
 */
import { randomBytes } from 'node:crypto'
import { createServer, type Server, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { invariant } from '../base/invariant.js'

/** The type of a `Pipe` that takes descriptors. */
const WITH_DESCRIPTORS = 2
const SECRET_BYTES = 32

/** The part of libuv's handles that is used here. */
interface Handle {
  readonly fd: number
  readonly constructor: new (type: number) => Handle
  pendingHandle?: Handle | null
  onread: (bytes: ArrayBuffer | undefined) => void
  open(fd: number): number
  readStart(): number
  readStop(): number
  close(): void
  writeLatin1String(request: WriteRequest, text: string, handle?: Handle): number
}

interface WriteRequest {
  /** Gets 0, or the negative number of an error. */
  oncomplete: (status: number) => void
}

const handleOf = (socket: Socket): Handle | undefined =>
  (Reflect.get(socket, '_handle') as Handle | null) ?? undefined

/** Has the system keep what arrives for a socket that reads, until the result is called. */
export function holdSocket(socket: Socket): () => void {
  handleOf(socket)?.readStop()
  return () => void handleOf(socket)?.readStart()
}

/** Where the other thread finds the line; only who knows the secret gets it. */
export interface SocketLineAddress {
  readonly path: string
  readonly secret: string
}

/**
 * Kept for ever: the descriptor of such a handle is closed by the one that was made around it, and
 * closing it twice could hit another file.
 */
const spent: Socket[] = []

/** The end that gives sockets away. */
export class SocketLine {
  readonly address: SocketLineAddress
  readonly #server: Server
  readonly #onOpen: () => void
  readonly #onFailure: (error: Error) => void
  #line: Socket | undefined
  #handle: Handle | undefined
  readonly #requestType = writeRequestType()

  /**
   * `onOpen`: sockets can be given. `onFailure`: the line is broken, and what was given and has not
   * arrived is lost.
   */
  constructor(onOpen: () => void, onFailure: (error: Error) => void) {
    this.#onOpen = onOpen
    this.#onFailure = onFailure
    const name = `etcd-${randomBytes(16).toString('hex')}`
    // Linux has names for sockets that are no files.
    const path = process.platform === 'linux' ? `\0${name}` : join(tmpdir(), name)
    this.address = { path, secret: randomBytes(SECRET_BYTES).toString('hex') }
    this.#server = createServer((socket) => this.#admit(socket))
    this.#server.on('error', onFailure)
    this.#server.listen(path)
    this.#server.unref()
  }

  /**
   * Gives a socket away, of which nothing more is read here; false = it is closed already, or the
   * line is not open. What was read before is the caller's to hand over.
   */
  send(socket: Socket): boolean {
    const given = handleOf(socket)
    if (given === undefined || this.#handle === undefined) return false
    given.readStop()
    // Whatever is done with the socket from now on, it does not read.
    Reflect.set(socket, '_handle', null)
    const request = new this.#requestType()
    request.oncomplete = (status) => {
      // The other thread has a descriptor of its own.
      given.close()
      socket.destroy()
      if (status < 0) this.#fail(status)
    }
    const code = this.#handle.writeLatin1String(request, 's', given)
    if (code !== 0) this.#fail(code)
    return code === 0
  }

  close(): void {
    this.#server.close()
    this.#handle = undefined
    this.#line?.destroy()
  }

  #fail(code: number): void {
    if (this.#handle === undefined) return
    this.close()
    this.#onFailure(new Error(`a socket could not be handed over: error ${code}`))
  }

  /** The first who says the secret is the other thread. */
  #admit(socket: Socket): void {
    let said = ''
    socket.on('error', () => socket.destroy())
    socket.on('data', (chunk) => {
      said += chunk.toString('latin1')
      const { secret } = this.address
      if (said !== secret && secret.startsWith(said)) return
      if (said !== secret || this.#line !== undefined) {
        socket.destroy()
        return
      }
      this.#server.close()
      this.#open(socket)
    })
  }

  #open(socket: Socket): void {
    const accepted = handleOf(socket)
    invariant(accepted !== undefined, 'a connection that says something has a handle')
    accepted.readStop()
    spent.push(socket)
    const handle = new accepted.constructor(WITH_DESCRIPTORS)
    const code = handle.open(accepted.fd)
    if (code !== 0) {
      this.close()
      this.#onFailure(new Error(`a local socket could not be opened again: error ${code}`))
      return
    }
    const line = new Socket({ handle, readable: false, manualStart: true } as object)
    line.on('error', () => undefined)
    line.unref()
    this.#line = line
    this.#handle = handle
    this.#onOpen()
  }
}

/** The class of Node's requests to write, which nothing else gives. */
function writeRequestType(): new () => WriteRequest {
  type Binding = (name: string) => { readonly WriteWrap: new () => WriteRequest }
  return (Reflect.get(process, 'binding') as Binding)('stream_wrap').WriteWrap
}

/** The other end: gets the sockets in their order, none of which reads yet. */
export function receiveSockets(
  { path, secret }: SocketLineAddress,
  onSocket: (socket: Socket) => void,
): Socket {
  const handle = new (pipeType())(WITH_DESCRIPTORS)
  const line = new Socket({ handle, manualStart: true } as object)
  handle.onread = (bytes) => {
    const received = handle.pendingHandle ?? undefined
    handle.pendingHandle = null
    if (bytes === undefined) line.destroy()
    else if (received !== undefined) {
      onSocket(new Socket({ handle: received, manualStart: true } as object))
    }
  }
  line.connect({ path }, () => line.write(secret, 'latin1'))
  return line
}

/** The class of local sockets, which any such socket has. */
function pipeType(): new (type: number) => Handle {
  const socket = new Socket()
  socket.on('error', () => undefined)
  socket.connect({ path: '/nowhere' })
  const handle = handleOf(socket)
  socket.destroy()
  invariant(handle !== undefined, 'a socket that connects has a handle')
  return handle.constructor
}
