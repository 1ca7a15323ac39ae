import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { countFlag, numberFlag, switchFlag, textFlag } from '../../../../cli/flag.js'
import { installNativeLatin1 } from '../../../../platform/native-latin1.js'
import { setInterval } from '../../../../platform/timers.js'
import { loginTimeoutOf, tlsFrom, userFrom } from '../../session/client-settings.js'
import type { Run, Session } from '../../session/session.js'
import { Mirror } from './mirror.js'

/** Interval at which the number of copied changes is printed. */
const TOTAL_EVERY_MS = 30_000
/** The server's default for --max-txn-ops. */
const TXN_OPS_MAX = 128

function prefixesOf({ flags }: Session): { readonly from: string; readonly to: string } {
  const from = flags.text('prefix')
  const to = flags.text('dest-prefix')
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
  const { keepAliveTimeMs, keepAliveTimeoutMs } = settings
  const to = session.connectTo({
    endpoints: [destination],
    keepAliveTimeMs,
    keepAliveTimeoutMs,
    tls,
    ...user,
    ...loginTimeoutOf(flags, user),
  })
  if (flags.text('dest-user') !== '') await session.logIn(to)
  installNativeLatin1()
  const mirror = new Mirror({
    from: await session.client(),
    to,
    prefixes,
    txnOpsMax: flags.number('max-txn-ops'),
  })
  const timer = setInterval(() => console.out(`${mirror.total}\n`), TOTAL_EVERY_MS)
  try {
    await mirror.run(flags.number('rev'))
  } catch (error) {
    throw error instanceof CommandFailure ? error : session.failureOf(error)
  } finally {
    clearInterval(timer)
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
