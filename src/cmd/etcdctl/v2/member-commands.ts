/** Commands about members and their health. */
import { failureText } from '../../../base/failure-text.js'
import { switchFlag } from '../../../cli/flag.js'
import { goQuote } from '../../../cli/go-value.js'
import {
  addMember,
  leader,
  listMembers,
  removeMember,
  updateMember,
  type V2Member,
} from '../../../client/v2/admin.js'
import type { ClusterClient } from '../../../client/v2/cluster-client.js'
import { parseServerUrls } from '../../../config/urls/server-url.js'
import { sleep } from '../../../platform/timers.js'
import { orFail, usageFailure, V2_EXIT, type V2Command, V2Exit, type V2Session } from './command.js'
import { connect, connectAsGiven, debugEndpoints, failureLines } from './connect.js'

const HEALTH_PAUSE_MS = 10_000

async function list(session: V2Session): Promise<void> {
  if (session.args.length > 0) throw usageFailure('No arguments accepted')
  const client = await connect(session)
  const members = await orFail(() => listMembers(client))
  const leading = await orFail(() => leader(client), 'Failed to get leader:  ')
  for (const { id, name, peerURLs, clientURLs } of members) {
    const peers = `peerURLs=${peerURLs.join(',')}`
    const isLeader = id === leading.id
    session.console.out(
      name === ''
        ? `${id}[unstarted]: ${peers}\n`
        : `${id}: name=${name} ${peers} clientURLs=${clientURLs.join(',')} isLeader=${isLeader}\n`,
    )
  }
}

function checkedUrls(urls: readonly string[]): readonly string[] {
  const parsed = parseServerUrls(urls)
  if (parsed.kind === 'refused') throw usageFailure(parsed.reason)
  return parsed.value.map(({ text }) => text)
}

async function add(session: V2Session): Promise<void> {
  const [name, url] = session.args
  if (name === undefined || url === undefined || session.args.length !== 2) {
    throw usageFailure('Provide a name and a single member peerURL')
  }
  const client = await connect(session)
  const [checked = ''] = checkedUrls([url])
  const added = await orFail(() => addMember(client, checked))
  session.console.out(`Added member named ${name} with ID ${added.id} to cluster\n`)
  const members = await orFail(() => listMembers(client))
  const cluster = members.flatMap((member) =>
    member.peerURLs.map((peer) => `${member.id === added.id ? name : member.name}=${peer}`),
  )
  session.console.out(
    `\nETCD_NAME=${goQuote(name)}\nETCD_INITIAL_CLUSTER=${goQuote(cluster.join(','))}\n` +
      'ETCD_INITIAL_CLUSTER_STATE="existing"\n',
  )
}

const REMOVE_HELP =
  'For more details, read the documentation at https://github.com/etcd-io/etcd/blob/master/' +
  'Documentation/runtime-configuration.md#remove-a-member\n\n'

async function remove(session: V2Session): Promise<void> {
  const [id] = session.args
  if (id === undefined || session.args.length !== 1)
    throw usageFailure('Provide a single member ID')
  const client = await connect(session)
  const why = 'Error while verifying ID against known members: '
  const members = await orFail(() => listMembers(client), why)
  for (const named of members.filter(({ name }) => name === id)) {
    session.console.err(
      `Found a member named ${named.name}; if this is correct, please use its ID, eg:\n` +
        `\tetcdctl member remove ${named.id}\n${REMOVE_HELP}`,
    )
  }
  if (!members.some((member) => member.id === id)) {
    throw usageFailure(`Couldn't find a member in the cluster with an ID of ${id}.`)
  }
  try {
    await removeMember(client, id)
  } catch (error) {
    const text = `Received an error trying to remove member ${id}: ${failureText(error)}`
    throw new V2Exit(V2_EXIT.badArguments, text)
  }
  session.console.out(`Removed member ${id} from cluster\n`)
}

async function update(session: V2Session): Promise<void> {
  const [id, urls] = session.args
  if (id === undefined || urls === undefined || session.args.length !== 2) {
    throw usageFailure(
      'Provide an ID and a list of comma separated peerURL ' +
        '(0xabcd http://example.com,http://example1.com)',
    )
  }
  const client = await connect(session)
  const checked = checkedUrls(urls.split(','))
  await orFail(() => updateMember(client, id, checked))
  session.console.out(`Updated member with ID ${id} in cluster\n`)
}

/** Whether the member at this URL reports itself healthy. Rejects if it does not respond. */
async function healthAt(client: ClusterClient, url: string): Promise<boolean> {
  const { body } = await client.sendTo(url, { method: 'GET', path: '/health', isQuiet: true })
  const { health } = JSON.parse(body) as { readonly health?: unknown }
  return health === true || health === 'true'
}

async function isHealthy(
  { console }: V2Session,
  client: ClusterClient,
  { id, clientURLs }: V2Member,
): Promise<boolean> {
  if (clientURLs.length === 0) {
    console.out(`member ${id} is unreachable: no available published client urls\n`)
    return false
  }
  for (const url of clientURLs) {
    try {
      const health = await healthAt(client, url)
      const word = health ? 'healthy' : 'unhealthy'
      console.out(`member ${id} is ${word}: got ${word} result from ${url}\n`)
      return health
    } catch (error) {
      const reason = `Get ${goQuote(`${url}/health`)}: ${failureText(error)}`
      console.out(`failed to check the health of member ${id} on ${url}: ${reason}\n`)
    }
  }
  console.out(`member ${id} is unreachable: [${clientURLs.join(' ')}] are all unreachable\n`)
  return false
}

async function clusterHealth(session: V2Session): Promise<void> {
  const { console, values } = session
  const isForever = values.isOn('forever')
  if (isForever) process.once('SIGINT', () => process.exit(V2_EXIT.ok))
  const client = await connectAsGiven(session)
  debugEndpoints(session, client)
  let members: readonly V2Member[]
  try {
    members = await listMembers(client)
  } catch (error) {
    console.out('cluster may be unhealthy: failed to list members\n')
    throw new V2Exit(V2_EXIT.serverError, failureLines(error))
  }
  for (;;) {
    let healthy = 0
    for (const member of members) if (await isHealthy(session, client, member)) healthy += 1
    const isWhole = healthy === members.length
    const state = isWhole ? 'healthy' : healthy === 0 ? 'unavailable' : 'degraded'
    console.out(`cluster is ${state}\n`)
    if (!isForever) {
      if (!isWhole) throw new V2Exit(V2_EXIT.notHealthy)
      return
    }
    console.out('\nnext check after 10 second...\n\n')
    await sleep(HEALTH_PAUSE_MS)
  }
}

export const clusterHealthCommand: V2Command = {
  use: 'cluster-health',
  short: 'check the health of the etcd cluster',
  flags: [switchFlag('forever, f', 'forever check the health every 10 second until CTRL+C')],
  run: clusterHealth,
}

export const memberCommand: V2Command = {
  use: 'member',
  short: 'member add, remove and list subcommands',
  commands: [
    { use: 'list', short: 'enumerate existing cluster members', run: list },
    { use: 'add <name> <peerURL>', short: 'add a new member to the etcd cluster', run: add },
    {
      use: 'remove <memberID>',
      short: 'remove an existing member from the etcd cluster',
      run: remove,
    },
    {
      use: 'update <memberID> <peerURLs>',
      short: 'update an existing member in the etcd cluster',
      run: update,
    },
  ],
}
