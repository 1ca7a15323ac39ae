import { readFileSync } from 'node:fs'
import { textFromBytes } from '../../base/bytes/byte-text.js'

const REPLACEMENT = '\ufffd'

/**
 * The command-line arguments with their original bytes. Node.js replaces invalid UTF-8 with U+FFFD,
 * which could make two keys equal. Without /proc, the arguments are returned unchanged.
 */
export function rawArguments(words: readonly string[]): readonly string[] {
  if (!words.some((word) => word.includes(REPLACEMENT))) return words
  let all: Uint8Array
  try {
    all = readFileSync('/proc/self/cmdline')
  } catch {
    return words
  }
  const exact: string[] = []
  for (let from = 0; from < all.length; ) {
    const end = all.indexOf(0, from)
    exact.push(textFromBytes(all.subarray(from, end)))
    from = end + 1
  }
  return exact.slice(-words.length)
}
