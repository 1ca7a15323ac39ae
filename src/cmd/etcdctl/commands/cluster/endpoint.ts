import { goDuration } from '../../../../base/format/go-duration.js'
import { revision } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { CommandFailure } from '../../../../cli/command-failure.js'
import { numberFlag, switchFlag } from '../../../../cli/flag.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { AlarmRequest, HashKVRequest, RangeRequest } from '../../../../wire/rpc.js'
import { type Health, hashesOutput, healthOutput, statusesOutput } from '../../output/endpoint.js'
import {
  callEachEndpoint,
  checkEndpoints,
  clientOf,
  failIfAnyFailed,
} from '../../session/each-endpoint.js'
import type { Run, Session } from '../../session/session.js'

const PERMISSION_DENIED = 'etcdserver: permission denied'

/** An endpoint is healthy if it serves a linearizable read and no alarm is active. */
async function checkHealth(session: Session, endpoint: string): Promise<Health> {
  const startedMs = performance.now()
  const took = () => goDuration(performance.now() - startedMs)
  const options = { timeoutMs: session.flags.number('command-timeout') }
  const client = await clientOf(session, endpoint)
  try {
    await client.call(METHODS.range, RangeRequest.create({ key: Buffer.from('health') }), options)
  } catch (error) {
    const { goText, isLogin } = ClientError.from(error)
    if (isLogin) return { endpoint, took: '', error: goText }
    // A member that denies permission for the read is still healthy.
    if (goText !== PERMISSION_DENIED) return { endpoint, took: took(), error: goText }
  }
  const tookRead = took()
  try {
    const { alarms } = await client.call(METHODS.alarm, AlarmRequest.create({}), options)
    const names = alarms.map(({ alarm }) => `${alarm} `).join('')
    return { endpoint, took: tookRead, error: names === '' ? '' : `Active Alarm(s): ${names}` }
  } catch {
    return { endpoint, took: tookRead, error: 'Unable to fetch the alarm list' }
  }
}

async function health(session: Session, endpoints: readonly string[]): Promise<void> {
  const found: Health[] = []
  const check = async (endpoint: string) => found.push(await checkHealth(session, endpoint))
  await Promise.all(endpoints.map(check))
  for (const { endpoint, error } of session.format === 'simple' ? found : []) {
    if (error === '') continue
    session.console.err(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`)
  }
  session.print(healthOutput(found))
  if (found.some(({ error }) => error !== '')) {
    throw new CommandFailure('unhealthy cluster')
  }
}

async function status(session: Session, endpoints: readonly string[]): Promise<void> {
  const { answers, failure } = await callEachEndpoint(
    session,
    { endpoints, method: METHODS.status, request: {} },
    (endpoint, why) => `Failed to get the status of endpoint ${endpoint} (${why})`,
  )
  session.print(statusesOutput(answers))
  failIfAnyFailed(session, failure)
}

async function hashKV(session: Session, endpoints: readonly string[]): Promise<void> {
  const request = HashKVRequest.create({ revision: revision(session.flags.number('rev')) })
  const { answers, failure } = await callEachEndpoint(
    session,
    { endpoints, method: METHODS.hashKV, request },
    (endpoint, why) => `Failed to get the hash of endpoint ${endpoint} (${why})`,
  )
  session.print(hashesOutput(answers))
  if (failure !== undefined) throw new CommandFailure(failure)
}

const onEndpoints =
  (check: typeof health): Run =>
  (session) =>
    checkEndpoints(session, (endpoints) => check(session, endpoints))

export const endpointCommand: Command<Run> = {
  use: 'endpoint <subcommand>',
  short: 'Endpoint related commands. Use `etcdctl endpoint --help` to see subcommands',
  long: 'Endpoint related commands',
  sharedFlags: [switchFlag('cluster', 'use all endpoints from the cluster member list')],
  commands: [
    {
      use: 'health',
      short: 'Checks the healthiness of endpoints specified in `--endpoints` flag',
      run: onEndpoints(health),
    },
    {
      use: 'status',
      short: 'Prints out the status of endpoints specified in `--endpoints` flag',
      long:
        'When --write-out is set to simple, this command prints out comma-separated status lists ' +
        'for each endpoint.\n' +
        'The items in the lists are endpoint, ID, version, db size, is leader, is learner, ' +
        'raft term, raft index, raft applied index, errors.\n',
      run: onEndpoints(status),
    },
    {
      use: 'hashkv',
      short: 'Prints the KV history hash for each endpoint in --endpoints',
      flags: [numberFlag('rev', 'maximum revision to hash (default: latest revision)')],
      run: onEndpoints(hashKV),
    },
  ],
}
