/** The signals that a shell makes its background commands ignore. */
const IGNORED = ['SIGINT', 'SIGQUIT']

/** Restores their default action, which Node.js does when a signal's last listener is removed. */
function restoreIgnoredSignals() {
  for (const signal of IGNORED) {
    const listener = () => {}
    process.on(signal, listener)
    process.off(signal, listener)
  }
}

module.exports = { restoreIgnoredSignals }
