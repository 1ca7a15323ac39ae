import type { Duplex } from 'node:stream'
import type { Http2Call } from '../../net/grpc/call.js'
import type { RequestHead } from '../../net/grpc/request-head.js'
import { type CallerText, TO_MEMBER } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'

/** Callers of one connection that have a number; with more, all get a new one. */
const CALLERS_MAX = 64
/** Fields that differ from call to call, and that no handler asks for. */
const OWN_FIELDS = new Set(['grpc-timeout', 'content-type', 'te', 'grpc-accept-encoding'])

const utf8 = new TextEncoder()

/** The callers of one connection, by all that their calls say about them. */
interface ConnectionCallers {
  byHead: WeakMap<RequestHead, number>
  readonly byText: Map<string, number>
}

/** Numbers those who make calls, so that the member learns once who they are. */
export class CallerNumbers {
  readonly #link: FrameLink
  readonly #connections = new Map<Duplex, ConnectionCallers>()
  readonly #free: number[] = []
  #count = 0

  constructor(link: FrameLink) {
    this.#link = link
  }

  /** The number of who makes this call. */
  of(call: Http2Call): number {
    const { socket } = call.connection
    const { headers } = call
    let callers = this.#connections.get(socket)
    if (callers === undefined) {
      callers = { byHead: new WeakMap(), byText: new Map() }
      this.#connections.set(socket, callers)
    }
    const known = callers.byHead.get(headers)
    if (known !== undefined) return known
    const text = textOf(call)
    const number = callers.byText.get(text) ?? this.#introduce(callers, text)
    callers.byHead.set(headers, number)
    return number
  }

  /** The connection is closed, and all its calls were reported as cancelled. */
  forget(socket: Duplex): void {
    const callers = this.#connections.get(socket)
    this.#connections.delete(socket)
    if (callers !== undefined) this.#forgetAll(callers)
  }

  #introduce(callers: ConnectionCallers, text: string): number {
    if (callers.byText.size >= CALLERS_MAX) this.#forgetAll(callers)
    const number = this.#free.pop() ?? this.#count++
    callers.byText.set(text, number)
    this.#link.send(TO_MEMBER.CALLER, number, utf8.encode(text))
    return number
  }

  #forgetAll(callers: ConnectionCallers): void {
    for (const number of callers.byText.values()) {
      this.#link.send(TO_MEMBER.FORGET_CALLER, number)
      this.#free.push(number)
    }
    callers.byText.clear()
    callers.byHead = new WeakMap()
  }
}

function textOf({ headers, remoteAddress, peerCertificate }: Http2Call): string {
  const fields: string[] = []
  for (let at = 0; at < headers.fields.length; at += 2) {
    const name = headers.fields[at] ?? ''
    if (!OWN_FIELDS.has(name)) fields.push(name, headers.fields[at + 1] ?? '')
  }
  const text: CallerText = {
    fields,
    address: remoteAddress,
    commonName: peerCertificate?.commonName,
  }
  return JSON.stringify(text)
}
