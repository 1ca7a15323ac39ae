/**
 * The least that a Node.js server could do for a new gRPC client: accept it, complete the TLS
 * handshake, and send a constant response. Started with `fork`. Its argument is JSON with the paths
 * `cert` and `key` for TLS, and `ca` to require client certificates.
 */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'

const PREFACE_BYTES = 24
const FRAME_HEADER_BYTES = 9
const [DATA, HEADERS, SETTINGS] = [0, 1, 4]
const [END_STREAM, ACK, END_HEADERS] = [1, 1, 4]
/** The first stream of a connection. */
const STREAM = 1
/** `:status: 200` in HPACK's static table. */
const STATUS_OK = '\x88'
/** The kernel lowers it to `net.core.somaxconn`, which is also what Go uses. */
const BACKLOG = 65_535

const frame = (type, flags, stream, payload = '') =>
  String.fromCharCode(0, 0, payload.length, type, flags, 0, 0, 0, stream) + payload
const header = (name, value) =>
  `\0${String.fromCharCode(name.length)}${name}${String.fromCharCode(value.length)}${value}`

const GREETING = Buffer.from(frame(SETTINGS, 0, 0) + frame(SETTINGS, ACK, 0), 'latin1')
const RESPONSE = Buffer.from(
  frame(HEADERS, END_HEADERS, STREAM, STATUS_OK + header('content-type', 'application/grpc')) +
    frame(DATA, 0, STREAM, '\0\0\0\0\0') +
    frame(HEADERS, END_HEADERS | END_STREAM, STREAM, header('grpc-status', '0')),
  'latin1',
)

function serve(socket) {
  let received = Buffer.alloc(0)
  let at = PREFACE_BYTES
  socket.on('error', () => undefined)
  socket.on('data', (bytes) => {
    if (received.length === 0) socket.write(GREETING)
    received = Buffer.concat([received, bytes])
    while (at + FRAME_HEADER_BYTES <= received.length) {
      if (received[at + 3] === DATA && received[at + 4] & END_STREAM) socket.write(RESPONSE)
      at += FRAME_HEADER_BYTES + received.readUIntBE(at, 3)
    }
  })
}

const files = Object.entries(JSON.parse(process.argv[2]))
const { cert, key, ca } = Object.fromEntries(
  files.map(([name, path]) => [name, readFileSync(path)]),
)
// The cipher that etcd and this project prefer.
const ciphers = 'TLS_AES_128_GCM_SHA256'
const tls = { cert, key, ca, ciphers, requestCert: ca !== undefined, ALPNProtocols: ['h2'] }
const server =
  cert === undefined
    ? createServer({ noDelay: true }, serve)
    : createTlsServer({ noDelay: true, ...tls }, serve)
server.listen(0, '127.0.0.1', BACKLOG, () => process.send(server.address().port))
process.on('disconnect', () => process.exit())
