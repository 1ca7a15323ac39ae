/** Makes the shell launchers the installed commands, except on Windows. See etcd-npm.js. */
const { existsSync, readFileSync, renameSync, writeFileSync } = require('node:fs')
const { join } = require('node:path')

const isCheckout = existsSync(join(__dirname, '../src'))
if (process.platform !== 'win32' && !isCheckout) {
  for (const program of ['etcd', 'etcdctl']) {
    const command = join(__dirname, `${program}-npm.js`)
    // The file may be a hard link into a package manager's store, so it is not changed in place.
    writeFileSync(`${command}.tmp`, readFileSync(join(__dirname, program)), { mode: 0o777 })
    renameSync(`${command}.tmp`, command)
  }
}
