/**
 * Installs the oldest supported Node.js as DIRECTORY/oldest/bin/node, and that of the container image as
 * DIRECTORY/image/bin/node. Usage: node tools/ci/install-node.mjs DIRECTORY
 */
import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { downloadNode, NODE_VERSION, OLDEST_NODE_VERSION } from '../package/node-runtime.mjs'

const directory = resolve(process.argv[2])
const downloads = join(directory, 'downloads')
for (const [name, version] of Object.entries({
  oldest: OLDEST_NODE_VERSION,
  image: NODE_VERSION,
})) {
  mkdirSync(downloads, { recursive: true })
  rmSync(join(directory, name), { recursive: true, force: true })
  renameSync(downloadNode(version, downloads), join(directory, name))
  rmSync(downloads, { recursive: true })
  console.log(`${name}: Node.js ${version}`)
}
