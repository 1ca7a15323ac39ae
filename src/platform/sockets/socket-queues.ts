/** The data that the kernel holds for the TCP sockets of this process. Only Linux reports it. */
import { closeSync, openSync, readdirSync, readlinkSync, readSync } from 'node:fs'
import { type Socket, SocketAddress } from 'node:net'
import { endianness } from 'node:os'
import type { SlicedWork } from '../../base/scheduling/sliced-work.js'

/** They list the sockets of all processes in the network namespace. */
const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6']
/** Local address and port, remote address and port, state, send queue, receive queue and inode. */
const ROW = /^ *\d+: (\w+):(\w+) (\w+):(\w+) (\w+) (\w+):(\w+) \S+ \S+ +\d+ +\d+ (\d+)/gm
const LISTENING = '0A'
/** The inode of a socket that its process has closed. It keeps its unsent data. */
const ORPHAN = '0'
/** The kernel returns at most a page for each read. */
const READ_BYTES = 4096
/** A slice reads this many descriptors, or this many pages of about 27 sockets. */
const SLICE_DESCRIPTORS = 1024
const SLICE_READS = 32

export interface SocketQueues {
  /** The bytes in all send and receive queues, also of accepted sockets that were closed since. */
  readonly bytes: number
  /** The long send queues of open sockets, by `connectionKeyOf`. They include data in flight. */
  readonly sendQueues: ReadonlyMap<string, number>
}

/** Identifies an accepted connection. Its TCP socket and its TLS socket have the same key. */
export const connectionKeyOf = ({ localPort, remoteAddress = '', remotePort }: Socket): string =>
  `${localPort} ${remoteAddress.split('%')[0]} ${remotePort}`

/**
 * Measures the queues, and lists the send queues of at least `sendBytesMin`. Throws if no
 * descriptor is free. Cost: all sockets of the network namespace.
 */
export function* readSocketQueues(sendBytesMin: number): SlicedWork<SocketQueues> {
  const inodes = yield* socketInodes()
  const listeningPorts = new Set<string>()
  const sendQueues = new Map<string, number>()
  // The kernel repeats rows if other sockets are created between two reads.
  const counted = new Set<string>()
  let bytes = 0
  const addRows = (rows: string): void => {
    for (const row of rows.matchAll(ROW)) {
      const [, local, port = '', address = '', remotePort = '', state] = row
      const [send = '', receive = '', inode = ''] = row.slice(6)
      const isOpen = inodes.has(inode)
      // A table starts with its listening sockets, whose queues count connections.
      if (isOpen && state === LISTENING) listeningPorts.add(port)
      else if (isOpen || (inode === ORPHAN && listeningPorts.has(port))) {
        const connection = `${local}:${port} ${address}:${remotePort}`
        if (counted.has(connection)) continue
        counted.add(connection)
        bytes += fromHex(send) + fromHex(receive)
        if (!isOpen || fromHex(send) < sendBytesMin) continue
        const key = `${fromHex(port)} ${addressText(address)} ${fromHex(remotePort)}`
        sendQueues.set(key, fromHex(send))
      }
    }
  }
  for (const table of TABLES) yield* readLines(table, addRows)
  return { bytes, sendQueues }
}

const fromHex = (digits: string): number => Number.parseInt(digits, 16)

/** Converts the kernel's 32-bit words, which have the CPU's byte order, to the text of Node.js. */
function addressText(digits: string): string {
  const bytes = Buffer.from(digits, 'hex')
  if (endianness() === 'LE') bytes.swap32()
  if (bytes.length === 4) return bytes.join('.')
  const address = bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:')
  return new SocketAddress({ address, family: 'ipv6' }).address
}

function* socketInodes(): SlicedWork<ReadonlySet<string>> {
  const inodes = new Set<string>()
  for (const [at, descriptor] of readdirSync('/proc/self/fd').entries()) {
    const target = unlessMissing(() => readlinkSync(`/proc/self/fd/${descriptor}`))
    if (target?.startsWith('socket:[')) inodes.add(target.slice('socket:['.length, -1))
    if ((at + 1) % SLICE_DESCRIPTORS === 0) yield
  }
  return inodes
}

/** Passes a file to `onLines` in chunks of whole lines. A missing file counts as empty. */
function* readLines(path: string, onLines: (lines: string) => void): SlicedWork<void> {
  const descriptor = unlessMissing(() => openSync(path, 'r'))
  if (descriptor === undefined) return
  try {
    const buffer = Buffer.allocUnsafe(READ_BYTES)
    let rest = ''
    for (let count = 1; ; count++) {
      const length = readSync(descriptor, buffer)
      if (length === 0) return
      const text = rest + buffer.toString('latin1', 0, length)
      const end = text.lastIndexOf('\n') + 1
      onLines(text.slice(0, end))
      rest = text.slice(end)
      if (count % SLICE_READS === 0) yield
    }
  } finally {
    closeSync(descriptor)
  }
}

/** A descriptor may have been closed since it was listed, and a kernel may lack IPv6. */
function unlessMissing<Result>(call: () => Result): Result | undefined {
  try {
    return call()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}
