/**
 * Keeps a JSON file in sync with the keys under a prefix: `node configuration.mjs PREFIX FILE`.
 *
 * The file is replaced atomically, and never contains part of a transaction. While the cluster is
 * unavailable, the file keeps its last contents.
 */
import { rename, writeFile } from 'node:fs/promises'
import { main, retry, stopping, usage } from './support/program.mjs'

const [prefix, file] = process.argv.slice(2)
if (file === undefined) usage('node configuration.mjs PREFIX FILE')
const temporary = `${file}.${process.pid}.new`

await main(async (etcd) => {
  const keys = etcd.namespace(prefix)
  const map = await retry(() => keys.liveMap({ prefix: '' }, { signal: stopping }))
  for await (const _changes of map.changes()) {
    const entries = [...map].sort(([left], [right]) => (left < right ? -1 : 1))
    const settings = Object.fromEntries(entries)
    await writeFile(temporary, `${JSON.stringify(settings, null, 2)}\n`, { flush: true })
    await rename(temporary, file)
    console.log(`wrote ${entries.length} settings`)
  }
})
