/** The package's client and embedded server, compared with npm's etcd3 and an etcd process. */
import { dirname, join, resolve } from 'node:path'
import { call, expectIn, firstBelow } from '../checks.mjs'
import { urlOf } from '../trial.mjs'

const PROGRAM = join(import.meta.dirname, 'node-client-task.mjs')

const ROWS = [
  { title: 'load the client and get', task: 'get', count: 1 },
  { title: '3k sequential gets', task: 'get', count: 3000 },
  { title: '20k puts', task: 'put', count: 20_000 },
  { title: 'list 100k', task: 'list', count: 100_000 },
  { title: 'watch 100k', task: 'watch', count: 100_000 },
  { title: '300 locks', task: 'lock', count: 300 },
  { title: '100 puts and gets of 1 MB', task: 'large', count: 100 },
]

export async function nodeClientRows(trial) {
  const { isEtcd } = trial
  const member = await trial.startUpstream()
  await trial.load('fill', member, { keys: 100_000, bytes: 256 })
  const settings = {
    library: isEtcd ? 'etcd3' : 'ours',
    root: isEtcd
      ? resolve(import.meta.dirname, '../../..')
      : dirname(dirname(trial.program('etcd'))),
    url: urlOf(member),
    sample: await firstBelow(member, 'k/'),
  }
  async function runTask(task, count) {
    const args = [PROGRAM, JSON.stringify({ ...settings, task, count })]
    expectIn(await trial.execute(process.execPath, args), 'done')
  }
  for (const { title, task, count } of ROWS)
    await trial.row(title, () => runTask(task, trial.scaled(count)))

  await trial.row('start, put and stop a server, embedded or as a process', async () => {
    if (!isEtcd) return runTask('embed')
    const cluster = await trial.startCluster(1)
    await call(cluster.members[0], 'kv/put', { key: btoa('key'), value: btoa('value') })
    await cluster.stop()
  })
}
