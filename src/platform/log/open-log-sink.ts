/** Opens the destinations of the server log. None of them blocks: a full one accepts 0 bytes. */
import { constants, existsSync, fstatSync, openSync, writeSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { failureText } from '../../base/failure-text.js'
import { isNoSpace } from '../../base/no-space.js'
import { statPath } from '../fs/stat-path.js'
import { IS_WINDOWS } from '../operating-system.js'
import { openError } from '../tls/pem-files.js'
import { createFileWriter } from './file-writer.js'
import { JOURNAL_SOCKET, JournalSink } from './journal-sink.js'
import type { RotationRules } from './log-file.js'
import type { LogSink } from './log-sink.js'
import { ThreadedFileSink } from './threaded-file-sink.js'

const { O_NOCTTY, O_NONBLOCK, O_WRONLY } = constants
/** The output that is the systemd journal. */
const JOURNAL_OUTPUT = 'systemd/journal'

interface FileOptions {
  readonly rotation?: RotationRules | undefined
  /** See `FileTarget`. */
  readonly isPrivate?: boolean
  /** See `ThreadedFileOptions`. Default: 0. */
  readonly lagBytes?: number
}

const descriptorSink = (descriptor: number, isStderr: boolean): LogSink => ({
  isStderr,
  write: (bytes) => writeSync(descriptor, bytes),
})

/**
 * For a socket or another user's pipe, which cannot be reopened. The Node.js stream does not block
 * either. It gets one line at a time, so that only `LogOutput` queues lines.
 */
function streamSink(stream: NodeJS.WriteStream, isStderr: boolean): LogSink {
  let failure: Error | undefined
  stream.on('error', (error) => {
    failure = error
  })
  return {
    isStderr,
    write(bytes) {
      if (failure !== undefined) throw failure
      if (stream.writableLength > 0) return 0
      stream.write(bytes)
      return bytes.length
    },
    whenWritten(done) {
      stream.write('', (error) => {
        if (!error && failure === undefined) done()
      })
    },
  }
}

/**
 * Standard output or error. Writing to a pipe with a stalled reader would block the process, so the
 * pipe is reopened as non-blocking. Setting the flag on the inherited descriptor would affect every
 * process that shares it.
 */
function standardSink(descriptor: 1 | 2, { lagBytes = 0 }: FileOptions): LogSink {
  const isStderr = descriptor === 2
  if (fstatSync(descriptor).isFile()) {
    const target = { descriptor }
    return new ThreadedFileSink({ target, direct: createFileWriter(target), lagBytes })
  }
  try {
    const path = `/proc/self/fd/${descriptor}`
    return descriptorSink(openSync(path, O_WRONLY | O_NONBLOCK | O_NOCTTY), isStderr)
  } catch {
    return streamSink(isStderr ? process.stderr : process.stdout, isStderr)
  }
}

function fileSink(path: string, { rotation, isPrivate, lagBytes = 0 }: FileOptions): LogSink {
  // Windows would open a directory, and fail each write.
  if (IS_WINDOWS && statPath(path)?.isDirectory()) throw new Error(`open ${path}: is a directory`)
  const target = { path, rotation, isPrivate }
  const direct = createFileWriter(target)
  try {
    direct.prepare()
  } catch (error) {
    if (!isNoSpace(error)) throw openError(path, error)
  }
  // A device or a pipe does not block.
  if (statPath(path)?.isFile() !== false) return new ThreadedFileSink({ target, direct, lagBytes })
  return { isStderr: false, write: (bytes) => direct.write(bytes), close: () => direct.close() }
}

/** Throws, as etcd does, when the machine has no journal. */
function journalSink(): LogSink {
  if (!existsSync(JOURNAL_SOCKET)) throw new Error(`can't find journal (${JOURNAL_SOCKET})`)
  return new JournalSink(JOURNAL_SOCKET)
}

function openOutput(output: string, options: FileOptions): LogSink {
  if (output === 'stdout') return standardSink(1, options)
  if (output === 'stderr' || output === 'default') return standardSink(2, options)
  if (output === JOURNAL_OUTPUT) return journalSink()
  // Node.js would create an ordinary file under either name.
  if (IS_WINDOWS && /^(nul|\/dev\/null)$/i.test(output))
    return { isStderr: false, write: (bytes) => bytes.length }
  return fileSink(output.startsWith('file:') ? fileURLToPath(output) : output, options)
}

/**
 * Opens `stdout`, `stderr`, `default` (standard error), `systemd/journal`, a path or a `file:` URL.
 * Throws with the output's name and the reason if it cannot be opened, unless the disk is full.
 */
export function openLogSink(output: string, options: FileOptions = {}): LogSink {
  try {
    return openOutput(output, options)
  } catch (error) {
    const reason = failureText(error)
    throw new Error(`couldn't open sink ${JSON.stringify(output)}: ${reason}`, { cause: error })
  }
}
