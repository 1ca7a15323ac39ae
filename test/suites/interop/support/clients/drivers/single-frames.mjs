/** A WebSocket client of the JSON gateway that parses each frame by itself, and skips one that is not JSON. */
import { once } from 'node:events'
import { request } from 'node:http'
import * as p from './protocol.mjs'

const TEXT = 1
const CLOSE = 8
const encode = (text) => Buffer.from(text).toString('base64')
const decode = (text = '') => Buffer.from(text, 'base64')
const show = (kind, kv, previous) =>
  p.show(kind, decode(kv.key), kv.mod_revision, decode(kv.value), decode(previous?.value))

async function loginHeaders() {
  if (p.USERNAME === '') return {}
  const body = JSON.stringify({ name: p.USERNAME, password: p.PASSWORD })
  const response = await fetch(`${p.ENDPOINT}/v3/auth/authenticate`, { method: 'POST', body })
  return { 'Sec-WebSocket-Protocol': `Bearer, ${(await response.json()).token}` }
}

/** Opens a WebSocket and sends one message. */
async function open(path, message) {
  const headers = {
    Connection: 'Upgrade',
    Upgrade: 'websocket',
    'Sec-WebSocket-Version': '13',
    'Sec-WebSocket-Key': encode('sixteen bytes...'),
    ...(await loginHeaders()),
  }
  const [, socket] = await once(request(`${p.ENDPOINT}/v3/${path}`, { headers }).end(), 'upgrade')
  const payload = Buffer.from(JSON.stringify(message))
  const { length } = payload
  // A mask of zeros leaves the payload as it is.
  const size = length < 126 ? [0x80 | length] : [0x80 | 126, length >> 8, length & 255]
  socket.write(Buffer.concat([Buffer.of(0x80 | TEXT, ...size, 0, 0, 0, 0), payload]))
  return socket
}

/** Yields the payload of each frame, until the server closes the WebSocket. */
async function* framesOf(socket) {
  const chunks = socket[Symbol.asyncIterator]()
  let rest = Buffer.alloc(0)
  const read = async (length) => {
    const parts = [rest]
    for (let bytes = rest.length; bytes < length; bytes += parts.at(-1).length) {
      const { done, value } = await chunks.next()
      if (done) throw new Error('the connection was closed')
      parts.push(value)
    }
    const all = parts.length === 1 ? rest : Buffer.concat(parts)
    rest = all.subarray(length)
    return all.subarray(0, length)
  }
  for (;;) {
    let [first, length] = await read(2)
    if ((first & 15) === CLOSE) throw new Error('the WebSocket was closed')
    if (length === 126) length = (await read(2)).readUInt16BE()
    else if (length === 127) length = Number((await read(8)).readBigUInt64BE())
    yield await read(length)
  }
}

function parse(frame) {
  try {
    return JSON.parse(frame)
  } catch {
    return {}
  }
}

async function main() {
  const range = { key: encode(p.PREFIX), range_end: encode(p.PREFIX.replace(/\/$/, '0')) }
  const create = { ...range, start_revision: p.REVISION, prev_kv: p.WANTS_PREVIOUS }
  const socket = await (p.IS_LIST
    ? open('kv/range', range)
    : open('watch', { create_request: create }))
  for await (const frame of framesOf(socket)) {
    const { kvs = [], result = {}, error } = parse(frame)
    if (error !== undefined || result.canceled) throw new Error(frame)
    if (result.created) p.say('ready')
    for (const kv of kvs) show('PUT', kv)
    for (const { type = 'PUT', kv, prev_kv } of result.events ?? []) show(type, kv, prev_kv)
  }
}

main().catch(p.fail)
