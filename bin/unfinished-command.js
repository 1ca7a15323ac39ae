/**
 * Node.js exits with code 0 when its event loop is empty, even if the command still awaits a
 * promise that will never settle. A finished command calls `process.exit` or sets
 * `process.exitCode`, so any other exit is reported as a failure.
 * @param {string} program
 */
function failIfUnfinished(program) {
  process.on('beforeExit', () => {
    if (process.exitCode !== undefined) return
    process.exitCode = 1
    process.stderr.write(
      `Error: ${program} exited before its command had finished. This is a bug: please report it\n`,
    )
  })
}

module.exports = { failIfUnfinished }
