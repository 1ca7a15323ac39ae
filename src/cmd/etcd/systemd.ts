import { spawn } from 'node:child_process'
import type { Log } from '../../ports/log.js'

const PROGRAM = 'systemd-notify'

/**
 * Notifies systemd that the service is ready. NOTIFY_SOCKET is a unix datagram socket, which
 * Node.js cannot send to, so this runs systemd-notify.
 *
 * systemd accepts notifications only from the process that it started. If that is the launcher,
 * `bin/systemd-start.sh`, the launcher waits for SIGUSR1. Otherwise the unit needs
 * `NotifyAccess=all`.
 */
export function notifySystemd(log: Log): void {
  if (process.env.NOTIFY_SOCKET === undefined || process.env.NOTIFY_SOCKET === '') return
  log.info('notifying init daemon')
  const { NOTIFY_LAUNCHER: launcher } = process.env
  if (launcher !== undefined) {
    // Child processes must not signal the launcher.
    delete process.env.NOTIFY_LAUNCHER
    process.kill(Number(launcher), 'SIGUSR1')
    return
  }
  const child = spawn(PROGRAM, ['--ready', `--pid=${process.pid}`], { stdio: 'ignore' })
  child.once('error', (error) =>
    log.error('failed to notify init daemon', {
      error: error.message,
      cure: `install ${PROGRAM}, which comes with systemd, or start this service with Type=simple`,
    }),
  )
  child.once('exit', (code) => {
    if (code === 0) log.info('successfully notified init daemon')
    else log.error('failed to notify init daemon', { 'exit-code': code })
  })
}
