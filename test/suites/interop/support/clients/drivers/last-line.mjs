/**
 * An HTTP client of the JSON gateway that reads a watch as lua-resty-etcd does for APISIX. It collects chunks until one
 * ends with a newline. It takes the events of all their lines, but everything else only from the last line.
 */
import { once } from 'node:events'
import { request as plainRequest } from 'node:http'
import { request as secureRequest } from 'node:https'
import { json } from 'node:stream/consumers'
import * as p from './protocol.mjs'

const encode = (text) => Buffer.from(text).toString('base64')
const decode = (text = '') => Buffer.from(text, 'base64')
const show = (kind, kv, previous) =>
  p.show(kind, decode(kv.key), kv.mod_revision, decode(kv.value), decode(previous?.value))

async function post(path, message, headers = {}) {
  const request = p.ENDPOINT.startsWith('https:') ? secureRequest : plainRequest
  const sent = request(`${p.ENDPOINT}/v3/${path}`, { method: 'POST', headers })
  const [response] = await once(sent.end(JSON.stringify(message)), 'response')
  if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode}`)
  return response
}

async function loginHeaders() {
  if (p.USERNAME === '') return {}
  const login = await post('auth/authenticate', { name: p.USERNAME, password: p.PASSWORD })
  return { Authorization: (await json(login)).token }
}

function onLines(lines) {
  const messages = lines.map((line) => JSON.parse(line))
  for (const { result = {} } of messages) {
    if (result.created) p.say('ready')
    for (const { type = 'PUT', kv, prev_kv } of result.events ?? []) show(type, kv, prev_kv)
  }
  const { result = {}, error } = messages.at(-1)
  // The application lists again only after a result with a compact revision.
  if (result.compact_revision !== undefined) p.fail('compacted')
  else if (error !== undefined) p.fail(`code ${error.code}`)
  else if (result.canceled) p.fail('canceled')
}

async function main() {
  const range = { key: encode(p.PREFIX), range_end: encode(p.PREFIX.replace(/\/$/, '0')) }
  const headers = await loginHeaders()
  if (p.IS_LIST) {
    for (const kv of (await json(await post('kv/range', range, headers))).kvs) show('PUT', kv)
    return
  }
  const create = { ...range, start_revision: p.REVISION, prev_kv: p.WANTS_PREVIOUS }
  const response = await post('watch', { create_request: create }, headers)
  const chunks = []
  // Unlike an iterator, this listener does not join chunks.
  response.setEncoding('latin1').on('data', (chunk) => {
    chunks.push(chunk)
    if (chunk.endsWith('\n')) onLines(chunks.splice(0).join('').trim().split('\n'))
  })
  await once(response, 'end')
  p.say('closed')
}

main().catch(p.fail)
