import { textFromBytes } from '../../../../base/bytes/byte-text.js'
import { failureText } from '../../../../base/failure-text.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { durationFlag, numberFlag } from '../../../../cli/flag.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { RangeRequest } from '../../../../wire/rpc.js'
import type { Environment } from '../../session/environment.js'
import type { Run, Session } from '../../session/session.js'
import { untilSignal } from '../../session/signals.js'
import { rangeOutput } from '../kv/get.js'
import { acquireOwnership } from './ownership.js'

/** Default lease TTL: how long a lock outlives its holder. */
const TTL_S = 10

const LOST_HINT =
  'The command is stopped when its lock is lost. To keep the lock through a longer outage, raise --ttl.'

async function run(session: Session): Promise<void> {
  const [name, ...command] = session.args
  if (name === undefined) {
    throw badArguments('lock takes a lock name argument and an optional command to execute')
  }
  const timeoutMs = session.flags.isGiven('timeout') ? session.flags.number('timeout') : undefined
  if (timeoutMs !== undefined && timeoutMs < 0) throw badArguments('--timeout must not be negative')
  try {
    await untilSignal((ended) => hold(session, { name, command, timeoutMs, ended }))
  } catch (error) {
    if (error instanceof CommandFailure) throw error
    throw new CommandFailure(ClientError.from(error).goText, EXIT.error, error)
  }
}

interface LockRequest {
  readonly name: string
  readonly command: readonly string[]
  readonly timeoutMs: number | undefined
  readonly ended: AbortSignal
}

async function hold(session: Session, { command, ...wanted }: LockRequest): Promise<void> {
  const client = await session.client()
  const ownership = await acquireOwnership(client, {
    ...wanted,
    value: '',
    ttlSeconds: session.flags.number('ttl'),
    expired: 'mutex: session is expired',
  })
  const { key } = ownership
  const { header, kvs, ...rest } = await client.call(METHODS.range, RangeRequest.create({ key }))
  if (kvs.length === 0) throw new CommandFailure('mutex: session is expired')
  if (command.length > 0) {
    const { runChild } = await import('../../session/child-process.js')
    const { lost } = ownership
    if (lost.aborted) throw new CommandFailure('mutex: session is expired')
    const variables = (inherited: Environment): Environment => ({
      ETCD_LOCK_KEY: textFromBytes(key),
      ETCD_LOCK_REV: String(header?.revision ?? 0),
      ...inherited,
    })
    const { environment, isInShell } = session
    const options = { environment, variables, hasInput: !isInShell, stop: lost }
    const failure = await runChild(command, options)
    if (lost.aborted) {
      // If the lease cannot be revoked, it expires.
      await ownership.release().catch(() => undefined)
      throw new CommandFailure(
        `the lock was lost while the command was running: ${failureText(lost.reason)}\n${LOST_HINT}`,
      )
    }
    await ownership.release()
    if (failure === undefined) return
    throw new CommandFailure(failure.text, failure.exitCode ?? EXIT.error)
  }
  const form = { isHex: session.flags.isOn('hex') }
  session.print(rangeOutput({ header, kvs, ...rest }, form))
  if (await ownership.isLost()) throw new CommandFailure('session expired')
  await ownership.release()
}

export const lockCommand: Command<Run> = {
  use: 'lock <lockname> [exec-command arg1 arg2 ...]',
  short: 'Acquires a named lock',
  flags: [
    numberFlag('ttl', 'timeout for session', TTL_S),
    durationFlag(
      'timeout',
      'exit with 75 if the lock is still held after this time; 0 tries once (default: no limit)',
    ),
  ],
  run,
}
