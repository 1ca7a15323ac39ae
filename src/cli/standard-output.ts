import { writeSync } from 'node:fs'
import { bytesFromText } from '../base/bytes/byte-text.js'
import { redactUrlPasswords } from '../base/format/redact-url-passwords.js'

/** Descriptors of standard input, output and error. */
export const IN = 0
export const OUT = 1
export const ERR = 2

/** Exit code after standard output was closed by its reader: the shell's code for SIGPIPE. */
const BROKEN_PIPE_CODE = 141
const FAILED_CODE = 1

/**
 * Writes synchronously, so that nothing is lost if the process exits next. A write error on
 * standard output exits the process, so that truncated output is not mistaken for success. Write
 * errors on standard error are ignored.
 */
export function writeAll(file: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; ) {
    try {
      at += writeSync(file, bytes, at)
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      if (code !== 'EAGAIN') {
        if (file === ERR) return
        if (code === 'EPIPE') process.exit(BROKEN_PIPE_CODE)
        // `ENOSPC: no space left on device, write`
        const reason = message.replace(/^\w+: |, \w+$/g, '')
        writeAll(ERR, Buffer.from(`Error: write /dev/stdout: ${reason}\n`))
        process.exit(FAILED_CODE)
      }
      // A non-blocking pipe is full: wait 1 ms for its reader.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
    }
  }
}

/** Writes to standard error, with the passwords of URLs masked. */
export function writeError(text: string): void {
  writeAll(ERR, bytesFromText(redactUrlPasswords(text)))
}
