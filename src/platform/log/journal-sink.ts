import { writeSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { setTimeout } from '../timers.js'
import type { LogSink } from './log-sink.js'

/** The socket on which the systemd journal receives the output of services, line by line. */
export const JOURNAL_SOCKET = '/run/systemd/journal/stdout'
/** Stream header: identifier, no unit, default priority 6, level prefixes on, no forwarding. */
const HEADER = 'etcd\n\n6\n1\n0\n0\n0\n'
/** Bytes buffered while disconnected. `LogOutput` queues anything beyond this. */
const BUFFERED_BYTES_MAX = 1024 * 1024
/** Delay between connection attempts, ms. */
const RETRY_MS = 200
/** The syslog priority of each level, as in etcd. */
const PRIORITIES: Readonly<Record<string, number>> = { debug: 7, info: 6, warn: 4, error: 3 }
const CRITICAL = 2
/** Matches the level in a JSON line or a tab-separated line. */
const LEVEL = /^\{"level":"(\w+)"|^[^\t]*\t(\w+)\t/

function withPriority(bytes: Uint8Array): Buffer {
  const start = Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.length, 64))
  const [, json, console = 'info'] = LEVEL.exec(start.toString('latin1')) ?? []
  const priority = PRIORITIES[json ?? console] ?? CRITICAL
  return Buffer.concat([Buffer.from(`<${priority}>`), bytes])
}

/**
 * Writes to the systemd journal. Lines are buffered while connecting, or reconnecting after a
 * journal restart. Lines still buffered at exit go to standard error.
 */
export class JournalSink implements LogSink {
  readonly isStderr = false
  readonly #path: string
  #socket: Socket | undefined
  #isConnected = false
  #buffered: Buffer[] = []
  #bufferedBytes = 0

  constructor(path: string) {
    this.#path = path
    this.#connect()
    process.once('exit', () => {
      for (const line of this.#buffered) writeSync(2, line.subarray(line.indexOf('>') + 1))
    })
  }

  get isConnected(): boolean {
    return this.#isConnected
  }

  write(bytes: Uint8Array): number {
    if (!this.#isConnected) {
      if (this.#bufferedBytes + bytes.length > BUFFERED_BYTES_MAX) return 0
      this.#buffered.push(withPriority(bytes))
      this.#bufferedBytes += bytes.length
    } else if (this.#socket === undefined || this.#socket.writableLength > 0) return 0
    else this.#socket.write(withPriority(bytes))
    return bytes.length
  }

  whenWritten(done: () => void): void {
    if (this.#isConnected) this.#socket?.write('', () => done())
    else setTimeout(() => this.whenWritten(done), RETRY_MS).unref()
  }

  #connect(): void {
    const socket = connect(this.#path)
    this.#socket = socket
    socket.unref()
    socket.once('connect', () => {
      this.#isConnected = true
      socket.write(Buffer.concat([Buffer.from(HEADER), ...this.#buffered]))
      this.#buffered = []
      this.#bufferedBytes = 0
    })
    // Every error is followed by `close`.
    socket.on('error', () => undefined)
    socket.once('close', () => {
      this.#isConnected = false
      this.#socket = undefined
      setTimeout(() => this.#connect(), RETRY_MS).unref()
    })
  }
}
