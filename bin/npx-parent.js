/**
 * npx runs the program through a shell, which exits on SIGTERM without forwarding it. The member
 * would keep running as an orphan.
 */

const POLL_INTERVAL_MS = 500

/**
 * Whether npx runs this program directly. Children of other programs under npx inherit the
 * variables too, and may have to outlive their parent.
 * @param {NodeJS.ProcessEnv} environment
 */
const isStartedByNpx = ({ npm_lifecycle_event: event, npm_lifecycle_script: script = '' }) =>
  event === 'npx' && /^\W*(?:\S*\/)?etcd\b/.test(script)

/** Starts a graceful shutdown when the parent process has exited. */
function exitWithParent() {
  const parent = process.ppid
  const timer = setInterval(() => {
    if (process.ppid === parent) return
    clearInterval(timer)
    process.kill(process.pid, 'SIGTERM')
  }, POLL_INTERVAL_MS)
  timer.unref()
  // Under nohup, a hangup ends npx, but must not end the member.
  if (process.listenerCount('SIGHUP') > 0) process.on('SIGHUP', () => clearInterval(timer))
}

module.exports = { exitWithParent, isStartedByNpx }
