import { goDuration } from '../../../base/go-duration.js'
import { METHODS } from '../../../client/methods.js'
import type { Command } from '../../command-line/command.js'
import { switchFlag, textFlag } from '../../command-line/flag.js'
import { clientOf, endpointsOf, failIfAnyFailed, failureAt } from '../each-endpoint.js'
import { runOffline } from '../offline.js'
import type { Run, Session } from '../session.js'

/** Defragments the data directory of a stopped member. */
const defragDirectory = (session: Session, dataDir: string): Promise<void> =>
  runOffline(session, 'Use `etcdutl defrag` instead.', async (tools) => {
    const { assertStore } = await import('../../utl/run-directory.js')
    assertStore(dataDir)
    await (await import('../../utl/defragment.js')).defragment(dataDir, tools)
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
