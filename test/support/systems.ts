/** For tests that depend on the operating system. */
import { statSync } from 'node:fs'
import { expect, test } from 'vitest'

/** A test that needs a POSIX shell or its tools, signals, or Unix sockets. */
export const unixTest: ReturnType<typeof test.runIf> = test.skipIf(process.platform === 'win32')
/** A test that needs /proc, /dev/full, Linux's TCP behaviour, or a second loopback address. */
export const linuxTest: ReturnType<typeof test.runIf> = test.runIf(process.platform === 'linux')

/** Checks the permission bits, except on Windows, which has none. */
export function expectMode(path: string, expected: number): void {
  const { mode } = statSync(path)
  if (process.platform !== 'win32') expect(mode & 0o777).toBe(expected)
}
