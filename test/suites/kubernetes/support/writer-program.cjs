// Runs in a pod of the image. Puts the keys PREFIX1, PREFIX2, … one after the other, and prints a line for each outcome.
const { existsSync, readFileSync } = require('node:fs')
const { setTimeout: sleep } = require('node:timers/promises')
const { connect } = require('/opt/etcd-server/dist/bundle/client.cjs')

const { prefix, endpoints, user, password } = JSON.parse(process.env.WRITER)
const PAUSE_MS = 200

/** Reads the certificates again for each connection, because they may have been rotated. */
function open() {
  const read = (name) => readFileSync(`/tls/${name}`)
  const tls = existsSync('/tls/ca.crt')
    ? { ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') }
    : undefined
  return connect({ endpoints, user, password, tls, timeoutMs: 5000 })
}

async function write() {
  let etcd = open()
  for (let number = 1; ; number += 1) {
    try {
      await etcd.put(`${prefix}${number}`, String(number))
      console.log(`acknowledged ${number}`)
    } catch (error) {
      console.log(`failed ${number}: ${error.message}`)
      await etcd.close()
      etcd = open()
    }
    await sleep(PAUSE_MS)
  }
}

process.on('SIGTERM', () => process.exit())
write()
