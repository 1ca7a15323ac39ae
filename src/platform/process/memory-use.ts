import { readFileSync } from 'node:fs'

/**
 * The last samples. Linux reports memory use through files, and a moment without a free descriptor
 * must not turn a periodic sample into an uncaught exception.
 */
let lastResidentBytes = 0
let lastAnonymousBytes: number | undefined

/** Resident set size of the process; the previous sample if it cannot be read now. */
export function residentBytes(): number {
  try {
    lastResidentBytes = process.memoryUsage.rss()
  } catch {
    // No file descriptor is free.
  }
  return lastResidentBytes
}

/**
 * Resident memory that the kernel cannot reclaim, which counts against a container's limit. On
 * systems other than Linux, the whole resident set. Never throws.
 */
export function anonymousBytes(): number {
  try {
    const kibibytes = /^RssAnon:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'latin1'))
    if (kibibytes !== null) lastAnonymousBytes = Number(kibibytes[1]) * 1024
  } catch {
    // This is not Linux, or no file descriptor is free.
  }
  return lastAnonymousBytes ?? residentBytes()
}
