import { createHash } from 'node:crypto'
import { request } from 'node:http'
import type { Duplex } from 'node:stream'
import { testSeed } from '../../../../support/test-seed.mjs'
import { createRandom } from '../../../crash/random.js'

const random = createRandom(testSeed())
const seededBytes = (length: number): Buffer =>
  Buffer.from(Array.from({ length }, () => random(256)))

const ACCEPT_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'
export const OPCODE = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const

/** An RFC 6455 client that can also violate the protocol. */
export class WebSocketClient {
  /** The headers of the handshake response. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly texts: string[] = []
  readonly pongs: string[] = []
  /** The status that the server closed with; undefined while it has not. */
  closedWith: number | undefined
  isEnded = false
  readonly #socket: Duplex
  #rest = Buffer.alloc(0)

  private constructor(socket: Duplex, head: Buffer, headers: WebSocketClient['headers']) {
    this.#socket = socket
    this.headers = headers
    socket.on('data', (chunk: Buffer) => this.#read(chunk))
    socket.on('error', () => undefined)
    socket.on('close', () => {
      this.isEnded = true
    })
    this.#read(head)
  }

  /** Rejects with status and body when the server does not upgrade. */
  static open(
    url: string,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<WebSocketClient> {
    const key = seededBytes(16).toString('base64')
    return new Promise((resolve, reject) => {
      const asked = request(url, {
        headers: {
          Connection: 'Upgrade',
          Upgrade: 'websocket',
          'Sec-WebSocket-Version': '13',
          'Sec-WebSocket-Key': key,
          ...headers,
        },
      })
      asked.on('upgrade', (response, socket, head) => {
        const accept = createHash('sha1').update(`${key}${ACCEPT_SUFFIX}`).digest('base64')
        if (response.headers['sec-websocket-accept'] === accept)
          resolve(new WebSocketClient(socket, head, response.headers))
        else reject(new Error('the server did not understand the key'))
      })
      asked.on('response', (response) => {
        let body = ''
        response.on('data', (chunk) => {
          body += String(chunk)
        })
        response.on('end', () => reject(new Error(`${response.statusCode} ${body}`)))
      })
      asked.on('error', reject)
      asked.end()
    })
  }

  send(text: string): void {
    this.frame(OPCODE.text, Buffer.from(text))
  }

  /** Any frame. Clients have to mask theirs. */
  frame(
    opcode: number,
    payload: Uint8Array,
    options: { isFinal?: boolean; isMasked?: boolean } = {},
  ): void {
    const { isFinal = true, isMasked = true } = options
    const length = payload.length
    const head = [(isFinal ? 0x80 : 0) | opcode]
    const masked = isMasked ? 0x80 : 0
    if (length < 126) head.push(masked | length)
    else if (length < 65_536) head.push(masked | 126, length >> 8, length & 255)
    else
      head.push(
        masked | 127,
        0,
        0,
        0,
        0,
        length >>> 24,
        (length >> 16) & 255,
        (length >> 8) & 255,
        length & 255,
      )
    const mask = isMasked ? seededBytes(4) : Buffer.alloc(0)
    const body = Buffer.from(payload.map((byte, at) => byte ^ (mask[at % 4] ?? 0)))
    this.#socket.write(Buffer.concat([Buffer.from(head), mask, body]))
  }

  close(): void {
    this.#socket.destroy()
  }

  #read(chunk: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, chunk])
    for (;;) {
      const bytes = this.#rest
      if (bytes.length < 2) return
      let [length, at] = [(bytes[1] ?? 0) & 127, 2]
      if (length === 126 && bytes.length >= 4) [length, at] = [bytes.readUInt16BE(2), 4]
      else if (length === 127 && bytes.length >= 10)
        [length, at] = [Number(bytes.readBigUInt64BE(2)), 10]
      if (bytes.length < at + length) return
      const payload = bytes.subarray(at, at + length)
      this.#rest = bytes.subarray(at + length)
      const opcode = (bytes[0] ?? 0) & 15
      if (opcode === OPCODE.text) this.texts.push(payload.toString())
      else if (opcode === OPCODE.pong) this.pongs.push(payload.toString())
      else if (opcode === OPCODE.close)
        this.closedWith = payload.length < 2 ? 1005 : payload.readUInt16BE(0)
    }
  }
}
