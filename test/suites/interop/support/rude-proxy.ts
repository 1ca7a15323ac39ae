import { connect, createServer, type Server, type Socket } from 'node:net'
import { pick, type Random } from '../../crash/random.js'

/**
 * How connections are treated: `refuse` = nothing listens; `drop` = accepted and closed at once;
 * `cut` = forwarded until a random byte or time; `pass` = forwarded.
 */
export type Mood = 'refuse' | 'drop' | 'cut' | 'pass'

/** A connection that is cut lives no longer than this, ms. */
const LIFE_MS_MAX = 400
/** Ways to end a connection: a reset, a close, or a half-close followed by a close. */
const ENDS = ['reset', 'close', 'half'] as const
const HALF_CLOSED_MS = 50

/** Ends a connection in a random one of these ways. */
export function endRudely(socket: Socket, random: Random): void {
  switch (pick(random, ENDS)) {
    case 'reset':
      socket.resetAndDestroy()
      break
    case 'close':
      socket.destroy()
      break
    default:
      socket.end()
      setTimeout(() => socket.destroy(), HALF_CLOSED_MS)
  }
}

/** A relay for one port that injects faults according to its mood. */
export class RudeProxy {
  /** The number of accepted connections. */
  count = 0
  readonly #ports: Readonly<{ listen: number; target: number }>
  readonly #random: Random
  readonly #open = new Set<Socket>()
  #server: Server | undefined
  #mood: Mood = 'refuse'

  constructor(ports: Readonly<{ listen: number; target: number }>, random: Random) {
    this.#ports = ports
    this.#random = random
  }

  async become(mood: Mood): Promise<void> {
    this.#mood = mood
    for (const socket of this.#open) socket.destroy()
    if (mood === 'refuse') {
      this.#server?.close()
      this.#server = undefined
    } else if (this.#server === undefined) {
      const server = createServer({ allowHalfOpen: true }, (socket) => this.#serve(socket))
      this.#server = server
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject)
        server.listen(this.#ports.listen, '127.0.0.1', resolve)
      })
    }
  }

  #watch(socket: Socket, other?: Socket): void {
    this.#open.add(socket)
    socket.on('error', () => undefined)
    socket.on('close', () => {
      this.#open.delete(socket)
      other?.destroy()
    })
  }

  #serve(socket: Socket): void {
    this.count += 1
    if (this.#mood === 'drop') {
      this.#watch(socket)
      endRudely(socket, this.#random)
      return
    }
    const target = connect({ port: this.#ports.target, host: '127.0.0.1', allowHalfOpen: true })
    this.#watch(socket, target)
    this.#watch(target, socket)
    socket.pipe(target).pipe(socket)
    if (this.#mood === 'cut') {
      const victim = pick(this.#random, [socket, target])
      setTimeout(() => endRudely(victim, this.#random), this.#random(LIFE_MS_MAX))
    }
  }
}
