/** Opens the destinations of the server log. None of them blocks: a full one accepts 0 bytes. */
import {
  constants,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  type Stats,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { failureText } from '../../base/failure-text.js'
import { isNoSpace } from '../../base/no-space.js'
import { statPath } from '../fs/stat-path.js'
import { openError } from '../tls/pem-files.js'
import { JOURNAL_SOCKET, JournalSink } from './journal-sink.js'
import { LogFile, type RotationRules } from './log-file.js'
import type { LogSink } from './log-sink.js'

const { O_APPEND, O_CREAT, O_NOCTTY, O_NONBLOCK, O_RDWR, O_WRONLY } = constants
const FILE_MODE = 0o666
/** The output that is the systemd journal. */
const JOURNAL_OUTPUT = 'systemd/journal'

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
  }
}

/**
 * Standard output or error. Writing to a pipe with a stalled reader would block the process, so the
 * pipe is reopened as non-blocking. Setting the flag on the inherited descriptor would affect every
 * process that shares it.
 */
function standardSink(descriptor: 1 | 2): LogSink {
  const isStderr = descriptor === 2
  const kind = fstatSync(descriptor)
  if (kind.isFile()) return descriptorSink(descriptor, isStderr)
  try {
    const path = `/proc/self/fd/${descriptor}`
    return descriptorSink(openSync(path, O_WRONLY | O_NONBLOCK | O_NOCTTY), isStderr)
  } catch {
    return streamSink(isStderr ? process.stderr : process.stdout, isStderr)
  }
}

/** A named pipe that is opened read-write never needs a reader. */
const flagsFor = (found: Stats | undefined): number =>
  O_APPEND | O_CREAT | O_NOCTTY | O_NONBLOCK | (found?.isFIFO() ? O_RDWR : O_WRONLY)

function openFile(path: string): number {
  try {
    mkdirSync(dirname(path), { recursive: true })
    return openSync(path, flagsFor(statPath(path)), FILE_MODE)
  } catch (error) {
    throw isNoSpace(error) ? error : openError(path, error)
  }
}

function fileSink(path: string, rotation: RotationRules | undefined): LogSink {
  const file = new LogFile(path, rotation, () => openFile(path))
  try {
    file.prepare()
  } catch (error) {
    if (!isNoSpace(error)) throw error
  }
  return { isStderr: false, write: (bytes) => file.write(bytes) }
}

/** Throws, as etcd does, when the machine has no journal. */
function journalSink(): LogSink {
  if (!existsSync(JOURNAL_SOCKET)) throw new Error(`can't find journal (${JOURNAL_SOCKET})`)
  return new JournalSink(JOURNAL_SOCKET)
}

function openOutput(output: string, rotation: RotationRules | undefined): LogSink {
  if (output === 'stdout') return standardSink(1)
  if (output === 'stderr' || output === 'default') return standardSink(2)
  if (output === JOURNAL_OUTPUT) return journalSink()
  return fileSink(output.startsWith('file:') ? fileURLToPath(output) : output, rotation)
}

/**
 * Opens `stdout`, `stderr`, `default` (standard error), `systemd/journal`, a path or a `file:` URL.
 * Throws with the output's name and the reason if it cannot be opened, unless the disk is full.
 * `rotation` applies to files.
 */
export function openLogSink(output: string, rotation?: RotationRules): LogSink {
  try {
    return openOutput(output, rotation)
  } catch (error) {
    const reason = failureText(error)
    throw new Error(`couldn't open sink ${JSON.stringify(output)}: ${reason}`, { cause: error })
  }
}
