/**
 * Distributes HTTP requests round-robin over the registered servers of a service:
 * `node balance.mjs SERVICE [PORT [HOST]]`. It listens on 127.0.0.1 unless HOST is given.
 *
 * While the cluster is unavailable, it uses the last known servers. On a signal, it drains the
 * requests in flight.
 */
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import { pipeline } from 'node:stream'
import { main, retry, stopping, usage } from './support/program.mjs'

const IDLE_TIMEOUT_MS = 60_000
const DRAIN_TIMEOUT_MS = 30_000
/** Headers that describe one connection, and must not be forwarded. */
const HOP_BY_HOP = /^(connection|keep-alive|proxy-.*|te|trailer|upgrade)$/

const [service, port = '0', host = '127.0.0.1'] = process.argv.slice(2)
if (service === undefined) usage('node balance.mjs SERVICE [PORT [HOST]]')
let servers = []
let next = 0

const endToEnd = (headers) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.test(name)))

function forward(request, response) {
  const fail = (status, text) => {
    if (response.headersSent) response.destroy()
    else response.writeHead(status).end(`${text}\n`)
  }
  if (!request.url.startsWith('/')) return fail(400, 'the request target must be a path')
  if (servers.length === 0) return fail(503, 'no server is registered')
  next = (next + 1) % servers.length
  const server = servers[next]
  const options = {
    method: request.method,
    // Never resolve the path as a URL: with `//host/`, the client would choose the server.
    path: request.url,
    headers: {
      ...endToEnd(request.headers),
      host: server.host,
      'x-forwarded-host': request.headers.host ?? '',
      'x-forwarded-for': request.socket.remoteAddress ?? '',
    },
    timeout: IDLE_TIMEOUT_MS,
  }
  const outgoing = (server.protocol === 'https:' ? https : http).request(server, options)
  outgoing.on('response', (reply) => {
    // Node.js chooses the framing that this client supports.
    const { 'transfer-encoding': _framing, ...headers } = endToEnd(reply.headers)
    response.writeHead(reply.statusCode < 100 ? 502 : reply.statusCode, headers)
    pipeline(reply, response, () => {})
  })
  outgoing.on('timeout', () => outgoing.destroy(new Error('timeout')))
  outgoing.on('error', () => fail(502, 'the server did not respond'))
  response.on('close', () => {
    outgoing.destroy()
    if (!balancer.listening) balancer.closeIdleConnections()
  })
  request.pipe(outgoing)
}

const balancer = http.createServer(forward)

await main(async (etcd) => {
  try {
    const registered = await retry(() =>
      etcd.liveMap({ prefix: `services/${service}/` }, { signal: stopping }),
    )
    for await (const _changes of registered.changes()) {
      servers = [...registered.values()]
        .filter((value) => /^https?:/.test(value) && URL.canParse(value))
        .map((value) => new URL(value))
      console.log(`${servers.length} of ${registered.size} registered servers have a valid URL`)
      if (balancer.listening) continue
      await once(balancer.listen(Number(port), host), 'listening')
      console.log(`listening on port ${balancer.address().port}`)
    }
  } finally {
    balancer.close()
    console.log('draining')
    setTimeout(() => balancer.closeAllConnections(), DRAIN_TIMEOUT_MS).unref()
  }
})
