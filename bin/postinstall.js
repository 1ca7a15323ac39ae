/** Makes the shell launcher the installed `etcd` command, except on Windows. See etcd-npm.js. */
const { existsSync, readFileSync, renameSync, writeFileSync } = require('node:fs')
const { join } = require('node:path')

const isCheckout = existsSync(join(__dirname, '../src'))
if (process.platform !== 'win32' && !isCheckout) {
  const command = join(__dirname, 'etcd-npm.js')
  // The file may be a hard link into a package manager's store, so it is not changed in place.
  writeFileSync(`${command}.tmp`, readFileSync(join(__dirname, 'etcd')), { mode: 0o777 })
  renameSync(`${command}.tmp`, command)
}
