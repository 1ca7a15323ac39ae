/**
 * Keeps a JSON file in sync with the keys under a prefix: `node configuration.mjs PREFIX FILE`.
 *
 * The file is replaced atomically, and never contains part of a transaction. While the cluster is
 * unavailable, the file keeps its last contents.
 */
import { rename, writeFile } from 'node:fs/promises'
import { main, usage } from './support/program.mjs'
import { snapshots } from './support/snapshots.mjs'

const [prefix, file] = process.argv.slice(2)
if (file === undefined) usage('node configuration.mjs PREFIX FILE')
const temporary = `${file}.${process.pid}.new`

await main(async (etcd) => {
  for await (const entries of snapshots(etcd.namespace(prefix), '')) {
    const settings = Object.fromEntries(entries.map(({ key, value }) => [key, value]))
    await writeFile(temporary, `${JSON.stringify(settings, null, 2)}\n`, { flush: true })
    await rename(temporary, file)
    console.log(`wrote ${entries.length} settings`)
  }
})
