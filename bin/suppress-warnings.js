/**
 * Suppresses Node.js process warnings, which are meant for developers and which users mistake for
 * errors. `NODE_OPTIONS=--trace-warnings` shows them.
 */
function suppressWarnings() {
  const options = [...process.execArgv, process.env.NODE_OPTIONS ?? ''].join(' ')
  if (!options.includes('-warnings')) process.removeAllListeners('warning')
}

module.exports = { suppressWarnings }
