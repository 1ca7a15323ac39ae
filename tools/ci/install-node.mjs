/**
 * Installs versions of Node.js as DIRECTORY/NAME/bin/node: `oldest`, the oldest supported one; `image`, that of the
 * container image; and each VERSION, where a line such as 22 means its newest release.
 * Usage: node tools/ci/install-node.mjs DIRECTORY [VERSION...]
 */
import { execFileSync } from 'node:child_process'
import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { downloadPackage } from '../package/download-package.mjs'
import { downloadNode, NODE_VERSION, OLDEST_NODE_VERSION } from '../package/node-runtime.mjs'

const directory = resolve(process.argv[2])
const downloads = join(directory, 'downloads')

function install(name, version, download) {
  mkdirSync(downloads, { recursive: true })
  rmSync(join(directory, name), { recursive: true, force: true })
  renameSync(download(), join(directory, name))
  rmSync(downloads, { recursive: true })
  console.log(`${name}: Node.js ${version}`)
}

/** These are not pinned, so that a release of Node.js that breaks us fails the next run. */
function newestRelease(range) {
  const name = `node-linux-${process.arch}`
  const json = execFileSync('npm', ['view', '--json', `${name}@${range}`, 'version', 'dist'])
  const releases = [JSON.parse(json)].flat()
  releases.sort((a, b) => b.version.localeCompare(a.version, 'en', { numeric: true }))
  return { name, version: releases[0].version, integrity: releases[0].dist.integrity }
}

for (const [name, version] of Object.entries({ oldest: OLDEST_NODE_VERSION, image: NODE_VERSION }))
  install(name, version, () => downloadNode(version, downloads))
for (const range of process.argv.slice(3)) {
  const release = newestRelease(range)
  install(range, release.version, () => downloadPackage(release, downloads, ['bin/node']))
}
