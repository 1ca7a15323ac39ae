import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { failureText } from '../../../base/failure-text.js'
import { statPath } from '../../../platform/fs/stat-path.js'

/** The unit in which a read fails. */
const PAGE_BYTES = 4096

/** Receives one line about something that is missing or corrupt. */
export type OnDamage = (text: string) => void

/**
 * Reads a file, with zeros in place of unreadable sectors. A missing file is empty. Throws if the
 * file cannot be opened: that is no reason to give up its contents.
 */
export function readDamagedFile(path: string, onDamage: OnDamage): Uint8Array {
  if (statPath(path) === undefined) {
    onDamage(`${path}: the file is missing`)
    return new Uint8Array(0)
  }
  const file = openSync(path, 'r')
  try {
    const bytes = new Uint8Array(fstatSync(file).size)
    let isByPage = false
    for (let at = 0; at < bytes.length; ) {
      const length = Math.min(bytes.length - at, isByPage ? PAGE_BYTES : 2 ** 30)
      try {
        at += readSync(file, bytes, at, length, at) || length
      } catch (error) {
        if (isByPage) {
          onDamage(`${path} at offset ${at}: ${failureText(error)}`)
          at += length
        }
        isByPage = true
      }
    }
    return bytes
  } finally {
    closeSync(file)
  }
}
