import { readdirSync, readFileSync } from 'node:fs'
import type { Server } from 'node:net'

/**
 * The open-file limit of this process, which Node.js has raised as far as permitted. Undefined if
 * unlimited or unknown.
 */
export function openFilesMax(path = '/proc/self/limits'): number | undefined {
  try {
    const found = /^Max open files\s+(\d+)/m.exec(readFileSync(path, 'utf8'))?.[1]
    return found === undefined ? undefined : Number(found)
  } catch {
    return undefined
  }
}

/**
 * Returns a check of whether the server's clients use at most half of the open-file limit. Each may
 * take two descriptors, with its upstream connection. Past the limit, Node.js resets new clients.
 */
export function spareDescriptorCheck(
  server: Server,
  filesMax = openFilesMax() ?? Number.POSITIVE_INFINITY,
): () => boolean {
  let clientCount = 0
  server.on('connection', (socket) => {
    clientCount++
    socket.once('close', () => clientCount--)
  })
  return () => clientCount < filesMax / 4
}

/** Open descriptors of this process; 0 if unknown. */
export function openFileCount(): number {
  try {
    return readdirSync('/proc/self/fd').length
  } catch {
    return 0
  }
}

/** Total bytes received and sent in the network namespace of this process; undefined if unknown. */
export function networkBytes(
  path = '/proc/self/net/netstat',
): { readonly received: number; readonly sent: number } | undefined {
  try {
    const rows = readFileSync(path, 'latin1')
      .split('\n')
      .filter((line) => line.startsWith('IpExt:'))
      .map((line) => line.split(' '))
    const [names = [], values = []] = rows
    const octets = (name: string): number => Number(values[names.indexOf(name)])
    const found = { received: octets('InOctets'), sent: octets('OutOctets') }
    return Number.isNaN(found.received + found.sent) ? undefined : found
  } catch {
    return undefined
  }
}

/** Threads of this process; undefined if unknown. */
export function threadCount(): number | undefined {
  try {
    const text = readFileSync('/proc/self/status', 'latin1')
    return Number(/^Threads:\s+(\d+)$/m.exec(text)?.[1] ?? Number.NaN) || undefined
  } catch {
    return undefined
  }
}
