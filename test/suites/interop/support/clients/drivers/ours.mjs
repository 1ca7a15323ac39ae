/** The driver of this package's client, as it is shipped. */
import { createRequire } from 'node:module'
import * as p from './protocol.mjs'

const { connect } = createRequire(import.meta.url)('etcd-server/client')

async function main() {
  const login = p.USERNAME === '' ? {} : { user: p.USERNAME, password: p.PASSWORD }
  const client = connect({ endpoints: [p.ENDPOINT], timeoutMs: 60_000, ...login })
  const keys = { prefix: p.PREFIX }
  if (p.IS_LIST) {
    for (const { key, modRevision, value } of await client.list(keys))
      p.show('PUT', key, modRevision, value)
    return
  }
  const changes = client.watch(keys, { fromRevision: p.REVISION, previous: p.WANTS_PREVIOUS })
  await changes.ready()
  p.say('ready')
  for await (const { type, key, revision, value, previous } of changes)
    p.show(type.toUpperCase(), key, revision, value, previous?.value)
  p.say('closed')
}

main().catch(p.fail)
