/** Finds the process that opened a TCP connection, through Linux's /proc. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import type { MemberProcess } from '../interop/support/member-process.js'

/** The local port and the inode of an established connection in /proc/net/tcp. */
const ESTABLISHED = /^ *\d+: \w+:(\w+) \S+ 01(?: +\S+){5} +(\d+)/gm
/** A port can be reused by another process, so a scan is trusted only this long. */
const SCAN_VALID_MS = 500

/** Descriptors and processes can disappear during a scan. */
function unlessGone<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

function scan(members: readonly MemberProcess[]): Map<number, string> {
  const byLink = new Map<string | undefined, string>()
  for (const { name, pid } of members) {
    for (const descriptor of unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? []) {
      const link = unlessGone(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`))
      byLink.set(link, name)
    }
  }
  const owners = new Map<number, string>()
  for (const [, port = '', inode] of readFileSync('/proc/net/tcp', 'latin1').matchAll(
    ESTABLISHED,
  )) {
    const name = byLink.get(`socket:[${inode}]`)
    if (name !== undefined) owners.set(Number.parseInt(port, 16), name)
  }
  return owners
}

/** Returns a function that names the member that has connected from a port, or '' if none has. */
export function portOwners(members: () => readonly MemberProcess[]): (port: number) => string {
  let owners = new Map<number, string>()
  let scannedMs = 0
  return (port) => {
    if (!owners.has(port) || performance.now() - scannedMs > SCAN_VALID_MS) {
      owners = scan(members())
      scannedMs = performance.now()
    }
    return owners.get(port) ?? ''
  }
}
