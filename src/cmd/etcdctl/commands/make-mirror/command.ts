import { isError } from '../../../../base/any-realm.js'
import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { countFlag, numberFlag, switchFlag, textFlag } from '../../../../cli/flag.js'
import { ClientError } from '../../../../client/client-error.js'
import { installNativeLatin1 } from '../../../../platform/native-latin1.js'
import { exitBySignal } from '../../../../platform/process/exit-by-signal.js'
import { setInterval } from '../../../../platform/timers.js'
import { loginTimeoutOf, tlsFrom, userFrom } from '../../session/client-settings.js'
import type { Run, Session } from '../../session/session.js'
import { SIGNALS } from '../../session/signals.js'
import { Mirror } from './mirror.js'

/** Interval at which the number of copied changes is printed. */
const TOTAL_EVERY_MS = 30_000
/** The server's default for --max-txn-ops. */
const TXN_OPS_MAX = 128
const CANNOT_RESUME =
  'this mirror cannot resume; start it with --prune and without --rev. --prune deletes the keys ' +
  'under the destination prefix that the source lacks, also those of other writers'

function prefixesOf({ flags }: Session): { readonly from: string; readonly to: string } {
  const from = latin1FromBytes(bytesFromText(flags.text('prefix')))
  const to = latin1FromBytes(bytesFromText(flags.text('dest-prefix')))
  if (!flags.isOn('no-dest-prefix')) return { from, to: to === '' ? from : to }
  if (to === '') return { from, to }
  throw badArguments(
    '`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one',
  )
}

async function run(session: Session): Promise<void> {
  const { args, console, flags } = session
  const [destination, ...more] = args
  if (destination === undefined || more.length > 0) {
    throw badArguments('make-mirror takes one destination argument')
  }
  const prefixes = prefixesOf(session)
  if (flags.isOn('prune') && flags.number('rev') > 1)
    throw badArguments('--prune compares all keys, so it cannot start at --rev. Omit one of them')
  const user = await userFrom(console, {
    user: flags.text('dest-user'),
    password: flags.text('dest-password'),
    prompt: 'Destination Password: ',
  })
  const settings = await session.settings()
  const tls = tlsFrom({
    certFile: flags.text('dest-cert'),
    keyFile: flags.text('dest-key'),
    caFile: flags.text('dest-cacert'),
    isInsecure: flags.isOn('dest-insecure-transport'),
  })
  const { keepAliveTimeMs, keepAliveTimeoutMs, requestBytesMax, responseBytesMax } = settings
  const to = session.connectTo({
    endpoints: [destination],
    keepAliveTimeMs,
    keepAliveTimeoutMs,
    requestBytesMax,
    responseBytesMax,
    tls,
    ...user,
    ...loginTimeoutOf(flags, user),
  })
  if (flags.text('dest-user') !== '') await session.logIn(to)
  const from = await session.client()
  if (settings.user !== undefined) await session.logIn(from)
  installNativeLatin1()
  const options = { txnOpsMax: flags.number('max-txn-ops'), prunes: flags.isOn('prune') }
  await runMirror(session, new Mirror({ from, to, prefixes, ...options }))
}

/** As in etcd, standard output has only the totals. Standard error says where to resume. */
async function runMirror(session: Session, mirror: Mirror): Promise<void> {
  let logged = 0
  const logPosition = (): void => {
    const { nextRevision } = mirror
    if (nextRevision === logged) return
    logged = nextRevision
    session.log('info', `to resume this mirror, add --rev ${logged}`, { 'next-revision': logged })
  }
  const timer = setInterval(() => {
    session.console.out(`${mirror.total}\n`)
    logPosition()
  }, TOTAL_EVERY_MS)
  const signals = session.isInShell ? [] : SIGNALS
  const onSignal = (signal: NodeJS.Signals): void => {
    logPosition()
    exitBySignal(signal)
  }
  for (const signal of signals) process.once(signal, onSignal)
  try {
    await mirror.run(session.flags.number('rev'), logPosition)
  } catch (error) {
    if (ClientError.from(error).code !== 'COMPACTED') logPosition()
    else session.log('warn', CANNOT_RESUME)
    if (error instanceof CommandFailure) throw error
    if (error instanceof ClientError || !isError(error)) throw session.failureOf(error)
    // The writer names a key that is too large. The error line stays etcd's.
    session.log('warn', error.message)
    throw session.failureOf(error.cause ?? error)
  } finally {
    clearInterval(timer)
    for (const signal of signals) process.off(signal, onSignal)
  }
}

export const makeMirrorCommand: Command<Run> = {
  use: 'make-mirror [options] <destination>',
  short: 'Makes a mirror at the destination etcd cluster',
  flags: [
    textFlag('prefix', 'Key-value prefix to mirror'),
    numberFlag('rev', 'Specify the kv revision to start to mirror'),
    countFlag(
      'max-txn-ops',
      'Maximum number of operations permitted in a transaction during syncing updates.',
      TXN_OPS_MAX,
    ),
    textFlag(
      'dest-prefix',
      'destination prefix to mirror a prefix to a different prefix in the destination cluster',
    ),
    switchFlag('no-dest-prefix', 'mirror key-values to the root of the destination cluster'),
    switchFlag(
      'prune',
      'First delete the keys under the destination prefix that the source lacks, except leased keys',
    ),
    textFlag(
      'dest-cert',
      'Identify secure client using this TLS certificate file for the destination cluster',
    ),
    textFlag('dest-key', 'Identify secure client using this TLS key file'),
    textFlag(
      'dest-cacert',
      'Verify certificates of TLS enabled secure servers using this CA bundle',
    ),
    switchFlag(
      'dest-insecure-transport',
      'Disable transport security for client connections',
      true,
    ),
    textFlag(
      'dest-user',
      'Destination username[:password] for authentication (prompt if password is not supplied)',
    ),
    textFlag(
      'dest-password',
      'Destination password for authentication (if this option is used, --user option ' +
        "shouldn't include password)",
    ),
  ],
  run,
}
