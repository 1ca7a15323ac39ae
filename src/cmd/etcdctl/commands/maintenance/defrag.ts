import { goDuration } from '../../../../base/format/go-duration.js'
import type { Command } from '../../../../cli/command.js'
import { switchFlag, textFlag } from '../../../../cli/flag.js'
import { METHODS } from '../../../../client/methods.js'
import { clientOf, endpointsOf, failIfAnyFailed, failureAt } from '../../session/each-endpoint.js'
import type { Run, Session } from '../../session/session.js'
import { runOffline } from './run-etcdutl.js'

/** Defragments the data directory of a stopped member. */
const defragDirectory = (session: Session, dataDir: string): Promise<void> =>
  runOffline(session, 'Use `etcdutl defrag` instead.', async (tools) => {
    const { assertStore } = await import('../../../etcdutl/datadir/run.js')
    assertStore(dataDir)
    await (await import('../../../etcdutl/datadir/defragment.js')).defragment(dataDir, tools)
  })

async function run(session: Session): Promise<void> {
  const dataDir = session.flags.text('data-dir')
  if (dataDir !== '') {
    await defragDirectory(session, dataDir)
    return
  }
  const timeoutMs = session.flags.number('command-timeout')
  let failure: string | undefined
  for (const endpoint of await endpointsOf(session)) {
    const client = await clientOf(session, endpoint)
    const startedMs = performance.now()
    const took = () => `took ${goDuration(performance.now() - startedMs)}`
    try {
      await client.call(METHODS.defragment, {}, { timeoutMs })
      session.console.out(`Finished defragmenting etcd member[${endpoint}]. ${took()}\n`)
    } catch (error) {
      failure = failureAt(session, error)
      session.console.err(
        `Failed to defragment etcd member[${endpoint}]. ${took()}. (${failure})\n`,
      )
    }
  }
  failIfAnyFailed(session, failure)
}

export const defragCommand: Command<Run> = {
  use: 'defrag',
  short: 'Defragments the storage of the etcd members with given endpoints',
  flags: [
    switchFlag('cluster', 'use all endpoints from the cluster member list'),
    {
      ...textFlag('data-dir', 'If present, defragments a data directory not in use by etcd.'),
      isHidden: true,
    },
  ],
  run,
}
