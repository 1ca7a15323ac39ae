import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/** State of a listening socket in /proc/net/tcp. */
const LISTENING = '0A'

/** The inodes of the sockets that listen on a port. */
function socketsAt(port: number): ReadonlySet<string> {
  const found = new Set<string>()
  const end = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  for (const table of ['/proc/net/tcp', '/proc/net/tcp6']) {
    for (const line of readFileSync(table, 'latin1').split('\n').slice(1)) {
      const [, local = '', , state, , , , , , inode = ''] = line.trim().split(/\s+/)
      if (local.endsWith(end) && state === LISTENING) found.add(`socket:[${inode}]`)
    }
  }
  return found
}

/**
 * The process that listens on a local port: `nginx (process 12)`. Undefined if it cannot be found.
 * The lookup needs Linux, and root for other users' processes.
 */
export function portOwner(port: number): string | undefined {
  try {
    const sockets = socketsAt(port)
    for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
      if (!holdsOne(pid, sockets)) continue
      return `${readFileSync(`/proc/${pid}/comm`, 'utf8').trim()} (process ${pid})`
    }
  } catch {
    // Not Linux, or the process has exited.
  }
  return undefined
}

function holdsOne(pid: string, sockets: ReadonlySet<string>): boolean {
  try {
    const folder = `/proc/${pid}/fd`
    return readdirSync(folder).some((name) => sockets.has(targetOf(`${folder}/${name}`)))
  } catch {
    return false
  }
}

/** The target of a descriptor's link; '' if the descriptor has been closed since it was listed. */
function targetOf(link: string): string {
  try {
    return readlinkSync(link)
  } catch {
    return ''
  }
}
