// Linux cannot find the children of a process under Wine. Each Node.js process therefore kills itself
// when the file that RUNS_WHILE names is removed.
const { existsSync } = require('node:fs')

setInterval(
  () => existsSync(process.env.RUNS_WHILE) || process.kill(process.pid, 'SIGKILL'),
  200,
).unref()

// Wine 8 cannot set the idle time of TCP keep-alive, and fails a connection that asks for it in advance,
// as those of `fetch` do.
const { Socket } = require('node:net')
const { connect } = Socket.prototype
Socket.prototype.connect = function (...words) {
  const result = connect.apply(this, words)
  if (this._handle?.setKeepAlive) this._handle.setKeepAlive = () => 0
  return result
}
