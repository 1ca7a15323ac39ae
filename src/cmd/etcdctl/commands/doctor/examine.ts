/** Collects the status, metrics and flags of every reachable member. */
import { errors } from '../../../../base/errors.js'
import { idToHex, memberId } from '../../../../base/ids.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { splitFlag } from '../../../../cli/flag-parser.js'
import type { ClientOptions, EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { isSpaceShort } from '../../../../diagnosis/check-space.js'
import type {
  Examination,
  Observation,
  PrefixSize,
  ShownFlags,
} from '../../../../diagnosis/examination.js'
import { MemberMetrics } from '../../../../diagnosis/member-metrics.js'
import type { AlarmMember, Member, StatusResponse } from '../../../../wire/rpc.js'
import { fetchFromMember } from '../../metrics/fetch.js'
import type { Session } from '../../session/session.js'
import { surveyPrefixes } from './prefix-survey.js'

/** A member that does not respond within this time counts as down. */
const TIMEOUT_MS_MAX = 5000

interface StatusResult {
  readonly endpoint: string
  readonly client: EtcdClient
  readonly status: StatusResponse | undefined
  readonly failure: string
}

/** The last part of the gRPC error: `connection refused`. */
const reasonOf = ({ message, goText }: ClientError): string =>
  /([^:"]+)"?$/.exec(/desc = "(.*)"/.exec(message)?.[1] ?? goText)?.[1]?.trim() ?? goText

const USER_EMPTY = errors.USER_EMPTY.message.replace('etcdserver: ', '')

const noLeaderAt = (endpoint: string): string =>
  `${endpoint} has no leader: the quorum is lost, and authentication requires a quorum.\n` +
  'Start the other members. If they are lost, run etcdutl rescue on the remaining data ' +
  'directories.'

class Examiner {
  readonly #session: Session
  readonly #timeoutMs: number
  readonly #unseen: string[] = []

  constructor(session: Session) {
    this.#session = session
    this.#timeoutMs = Math.min(TIMEOUT_MS_MAX, session.flags.number('command-timeout'))
  }

  async examine(): Promise<Examination> {
    const { endpoints } = await this.#session.settings()
    const given = await Promise.all(endpoints.map((endpoint) => this.#status(endpoint)))
    const members = await this.#members(given)
    const observations = await Promise.all(members.map((member) => this.#observe(member, given)))
    return {
      observations,
      alarms: alarmsOf(observations),
      prefixes: isSpaceShort(observations) ? await this.#prefixes(observations) : [],
      unseen: this.#unseen,
      nowMs: Date.now(),
    }
  }

  /** Tries without credentials first: up to etcd 3.6, Status needs no login, and so no quorum. */
  async #status(endpoint: string): Promise<StatusResult> {
    const given = { ...(await this.#session.settings()), endpoints: [endpoint] }
    const { user, password: _password, ...settings } = given
    const result = await this.#statusWith(endpoint, settings)
    const isRefused = result.failure === USER_EMPTY && user !== undefined
    return isRefused ? await this.#statusWith(endpoint, given) : result
  }

  async #statusWith(endpoint: string, settings: ClientOptions): Promise<StatusResult> {
    const client = this.#session.connectTo(settings)
    try {
      const status = await client.call(METHODS.status, {}, { timeoutMs: this.#timeoutMs })
      return { endpoint, client, status, failure: '' }
    } catch (error) {
      return { endpoint, client, status: undefined, failure: reasonOf(ClientError.from(error)) }
    }
  }

  /** Uses a serializable member list, which needs no quorum. */
  async #members(results: readonly StatusResult[]): Promise<readonly Member[]> {
    const failures = results.map(({ endpoint, failure }) => `${endpoint}: ${failure}`)
    for (const { client, endpoint, status } of results) {
      if (status === undefined) continue
      try {
        const request = { linearizable: false }
        const list = await client.call(METHODS.memberList, request, { timeoutMs: this.#timeoutMs })
        return list.members
      } catch (error) {
        failures.push(`${endpoint}: ${reasonOf(ClientError.from(error))}`)
      }
    }
    const leaderless = await this.#leaderless(results)
    if (leaderless !== undefined) throw new CommandFailure(noLeaderAt(leaderless), EXIT.findings)
    throw new CommandFailure(`no endpoint responds: ${failures.join('; ')}`, EXIT.badConnection)
  }

  /**
   * Finds an endpoint whose member has no leader. `/health` reports that without authentication.
   */
  async #leaderless(results: readonly StatusResult[]): Promise<string | undefined> {
    const { tls } = await this.#session.settings()
    for (const { endpoint } of results) {
      try {
        const page = await fetchFromMember(endpoint, '/health', { tls, timeoutMs: this.#timeoutMs })
        if (page.text.includes('NO LEADER')) return endpoint
      } catch {
        // The error of the status call already explains the failure.
      }
    }
    return undefined
  }

  /** Matches by member id, because a given endpoint may differ from the advertised URL. */
  async #observe(member: Member, given: readonly StatusResult[]): Promise<Observation> {
    const isOfMember = ({ status }: StatusResult): boolean => status?.header?.memberId === member.ID
    let result = given.find(isOfMember)
    const failures: string[] = []
    for (const url of result === undefined ? member.clientURLs : []) {
      result = given.find(({ endpoint }) => endpoint === url) ?? (await this.#status(url))
      if (isOfMember(result)) break
      failures.push(result.failure || 'a different member responds at that URL')
      result = undefined
    }
    const name = member.name || idToHex(member.ID)
    const endpoint = result?.endpoint ?? (member.clientURLs.join(',') || 'no URL')
    const failure = result === undefined ? failures.join('; ') || 'it has no client URL yet' : ''
    const shown =
      result === undefined ? NO_DETAILS : await this.#fetchDetails(name, result.endpoint)
    return { ...shown, member, name, endpoint, status: result?.status, failure }
  }

  async #fetchDetails(name: string, endpoint: string): Promise<Details> {
    const { tls } = await this.#session.settings()
    const options = { tls, timeoutMs: this.#timeoutMs }
    const startedMs = Date.now()
    try {
      const page = await fetchFromMember(endpoint, '/metrics', options)
      const metrics = new MemberMetrics(page.status === 200 ? page.text : '')
      const hereMs = (startedMs + Date.now()) / 2
      if (metrics.isEmpty) this.#unseen.push(`${name} serves no metrics at ${endpoint}.`)
      return {
        metrics: metrics.isEmpty ? undefined : metrics,
        flags: await flagsAt(endpoint, options),
        // The header is truncated to seconds, which loses 500 ms on average.
        clockAheadMs: Number.isNaN(page.dateMs) ? undefined : page.dateMs + 500 - hereMs,
        certificateEndMs: page.certificateEndMs,
      }
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error)
      this.#unseen.push(`The metrics of ${name} cannot be read: ${why}.`)
      return NO_DETAILS
    }
  }

  /** Reading keys needs the credentials if authentication is enabled. */
  async #prefixes(observations: readonly Observation[]): Promise<readonly PrefixSize[]> {
    const settings = await this.#session.settings()
    const endpoints = observations.flatMap(({ endpoint, status }) =>
      status === undefined ? [] : [endpoint],
    )
    try {
      const client = this.#session.connectTo({ ...settings, endpoints })
      return await surveyPrefixes(client, this.#timeoutMs)
    } catch (error) {
      const why = ClientError.from(error).goText
      this.#unseen.push(`Space usage by prefix is unknown, because keys cannot be read: ${why}.`)
      return []
    }
  }
}

type Details = Pick<Observation, 'metrics' | 'flags' | 'clockAheadMs' | 'certificateEndMs'>
const NO_DETAILS: Details = {
  metrics: undefined,
  flags: new Map(),
  clockAheadMs: undefined,
  certificateEndMs: undefined,
}

/** Extracts `--name=value` and `--name value` from a member's command line. */
export function flagsFrom(words: readonly string[]): ShownFlags {
  const flags = new Map<string, string>()
  for (const [at, word] of words.entries()) {
    const flag = splitFlag(word)
    if (flag !== undefined) flags.set(flag.name, flag.attached ?? words[at + 1] ?? '')
  }
  return flags
}

async function flagsAt(
  endpoint: string,
  options: Parameters<typeof fetchFromMember>[2],
): Promise<ShownFlags> {
  try {
    const { text } = await fetchFromMember(endpoint, '/debug/vars', options)
    const { cmdline } = JSON.parse(text) as { readonly cmdline?: readonly string[] }
    return flagsFrom(cmdline ?? [])
  } catch {
    return new Map()
  }
}

/**
 * Parses the cluster's alarms from the members' status errors. The Alarm call would need a quorum.
 */
function alarmsOf(observations: readonly Observation[]): readonly AlarmMember[] {
  const alarms = new Map<string, AlarmMember>()
  for (const text of observations.flatMap(({ status }) => status?.errors ?? [])) {
    const [, id = '0', alarm] = /^(?:memberID:(\d+)\s+)?alarm:(\w+)/.exec(text) ?? []
    if (alarm !== 'NOSPACE' && alarm !== 'CORRUPT') continue
    alarms.set(`${id} ${alarm}`, { memberID: memberId(BigInt(id)), alarm })
  }
  return [...alarms.values()]
}

export const examineCluster = (session: Session): Promise<Examination> =>
  new Examiner(session).examine()
