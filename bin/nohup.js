/** nohup makes a program ignore SIGHUP, but Node.js resets that before any JavaScript runs. */
const { fstatSync, readSync, statSync } = require('node:fs')

/**
 * @param {number} descriptor
 * @param {string} path
 */
function refersTo(descriptor, path) {
  try {
    const [open, named] = [fstatSync(descriptor), statSync(path, { throwIfNoEntry: false })]
    return open.ino === named?.ino && open.dev === named.dev
  } catch {
    return false
  }
}

/** GNU's nohup replaces a terminal on standard input with /dev/null, opened for writing only. */
function hasUnreadableInput() {
  try {
    if (refersTo(0, '/dev/null')) readSync(0, Buffer.alloc(1))
    return false
  } catch {
    return true
  }
}

/**
 * Ignores SIGHUP if the process was started by nohup, and returns whether it was. The shell lines
 * of a launcher can test that. If Node.js was started first, only nohup's redirections show it.
 */
function honorNohup() {
  if (process.platform === 'win32') return false
  const isIgnored =
    process.env.SIGHUP_IGNORED === '1' || hasUnreadableInput() || refersTo(1, 'nohup.out')
  if (isIgnored) process.on('SIGHUP', () => {})
  return isIgnored
}

module.exports = { honorNohup }
