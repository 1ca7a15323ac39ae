/** Collects the status, metrics and flags of every reachable member. */

import { isError } from '../../../../base/any-realm.js'
import { errors } from '../../../../base/errors.js'
import { visibleText } from '../../../../base/format/visible-text.js'
import { type StartupState, startupStateText } from '../../../../base/health-state.js'
import { idToHex, memberId } from '../../../../base/ids.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { splitFlag } from '../../../../cli/flag-parser.js'
import type { ClientOptions, EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import {
  LAG_ENTRIES,
  QUORUM_REMEDY,
  STARTUP_REMEDIES,
} from '../../../../diagnosis/check-members.js'
import { isSpaceShort } from '../../../../diagnosis/check-space.js'
import { THROTTLES_METRIC } from '../../../../diagnosis/check-throttles.js'
import {
  clockAheadOf,
  type Examination,
  type Observation,
  type ShownFlags,
} from '../../../../diagnosis/examination.js'
import { MemberMetrics } from '../../../../diagnosis/member-metrics.js'
import type { AlarmMember, Member } from '../../../../wire/rpc.js'
import { fetchFromMember, fetchMetrics } from '../../metrics/fetch.js'
import { startupStateOf } from '../../metrics/startup-state.js'
import { connectionOf } from '../../session/connection-flags.js'
import { addressOf } from '../../session/context.js'
import { reasonOf } from '../../session/each-endpoint.js'
import { metricsToken } from '../../session/metrics-token.js'
import type { Session } from '../../session/session.js'
import { ClientLister } from '../clients/client-lists.js'
import { clientCertificateEnd, serverCertificateEnds } from './certificates.js'
import { compareData } from './compare-data.js'
import { areSeparate, type ClusterView, otherClustersOf } from './other-clusters.js'
import { type Survey, surveyPrefixes } from './prefix-survey.js'
import { withSettings } from './read-settings.js'

/** A member that does not respond within this time counts as unreachable. */
const TIMEOUT_MS_MAX = 5000

interface StatusResult {
  readonly endpoint: string
  /** Undefined if the status call failed. */
  readonly view: ClusterView | undefined
  /** Why the status call or the member list failed; otherwise empty. */
  readonly failure: string
  readonly startupState?: StartupState | undefined
}

const idOf = (view: ClusterView | undefined): bigint | undefined => view?.status.header?.memberId

const reasonFor = (name: keyof typeof errors): string =>
  errors[name].message.replace('etcdserver: ', '')

const noLeaderAt = (endpoint: string, others: readonly string[]): string =>
  [
    `${endpoint} has no leader, so a login fails: the quorum is lost, or the member is cut off.`,
    ...others.map(visibleText),
    `To recover, ${QUORUM_REMEDY}.`,
  ].join('\n')

function notServingYet(results: readonly StatusResult[]): string {
  const states = new Set(results.flatMap(({ startupState }) => startupState ?? []))
  const remedyFor = (state: StartupState): string =>
    state === 'waiting_for_quorum'
      ? `To recover, ${QUORUM_REMEDY}.`
      : `If a member is ${state}, ${STARTUP_REMEDIES[state]}.`
  return [
    'no endpoint serves clients yet.',
    ...results.map(({ endpoint, failure }) => visibleText(`${endpoint}: ${failure}`)),
    ...[...states].map(remedyFor),
  ].join('\n')
}

class Examiner {
  readonly #session: Session
  readonly #timeoutMs: number
  readonly #unseen: string[] = []
  /** Every endpoint that responded, given or from the member list. */
  readonly #views = new Map<string, ClusterView>()
  /** The endpoints that asked for a login, which shows that they are running. */
  readonly #needLogin = new Set<string>()
  #token: string | undefined

  constructor(session: Session) {
    this.#session = session
    this.#timeoutMs = Math.min(TIMEOUT_MS_MAX, session.flags.number('command-timeout'))
  }

  async examine(): Promise<Examination> {
    const settings = await this.#session.settings()
    const { endpoints, tls } = settings
    const given = await this.#withStartTimes(
      await Promise.all(endpoints.map((endpoint) => this.#status(endpoint))),
    )
    const reference = await this.#reference(given)
    // A login needs a quorum.
    if (reference.status.leader !== 0n)
      this.#token = await metricsToken(this.#session, this.#timeoutMs)
    const found = await Promise.all(
      (reference.members ?? []).map((member) => this.#observe(member, reference, given)),
    )
    // Read the metrics only after the slowest status call. By then, the peers of a hung member have
    // noticed that it hangs.
    const newestIndex = Math.max(0, ...found.map(({ status }) => status?.raftIndex ?? 0))
    const observations = await Promise.all(found.map((one) => this.#withDetails(one, newestIndex)))
    const addresses = observations.flatMap(({ member }) => member.clientURLs.map(addressOf))
    for (const { endpoint, view, failure } of given) {
      if (view !== undefined) this.#views.set(endpoint, view)
      else if (!addresses.includes(addressOf(endpoint)))
        this.#unseen.push(`The endpoint ${endpoint}: ${failure}.`)
    }
    const survey = isSpaceShort(observations) ? await this.#survey(observations) : undefined
    // Each member gets its own login: etcd 3.4 and 3.5 reject each other's tokens.
    const connect = (url: string): EtcdClient => this.#connect({ ...settings, endpoints: [url] })
    const [{ dataDifference, unseen }, compared] = await Promise.all([
      compareData(observations, connect, this.#timeoutMs),
      withSettings(this.#session, observations, this.#timeoutMs),
    ])
    return {
      observations: compared.observations,
      dataDifference,
      alarms: alarmsOf(observations),
      prefixes: survey?.prefixes ?? [],
      liveBytes: survey?.liveBytes,
      otherClusters: otherClustersOf(reference, [...this.#views.values()]),
      throttles: await this.#throttles(observations, connect(reference.endpoint)),
      clientCertificateEndMs: clientCertificateEnd(tls),
      connection: await connectionOf(this.#session),
      unseen: [...this.#unseen, ...unseen, ...compared.unseen],
      nowMs: Date.now(),
    }
  }

  /** Failed attempts are not logged: some are expected, and the report explains the others. */
  #connect(settings: ClientOptions): EtcdClient {
    return this.#session.connectTo(settings, { isQuiet: true })
  }

  /** Tries without credentials first: up to etcd 3.6, Status needs no login, and so no quorum. */
  async #status(endpoint: string): Promise<StatusResult> {
    const given = { ...(await this.#session.settings()), endpoints: [endpoint] }
    const { user, password: _password, ...settings } = given
    const calling = this.#statusWith(endpoint, settings)
    const failure = calling.then((result) => result.failure)
    const options = { tls: settings.tls, timeoutMs: this.#timeoutMs }
    const startupState = await startupStateOf(endpoint, failure, options)
    const anonymous = await calling
    if (startupState !== undefined && anonymous.view === undefined)
      return { ...anonymous, startupState, failure: `it is ${startupStateText(startupState)}` }
    if (anonymous.failure !== reasonFor('USER_EMPTY')) return anonymous
    this.#needLogin.add(endpoint)
    if (user === undefined) return anonymous
    const result = await this.#statusWith(endpoint, given)
    const isLearner =
      result.view === undefined && result.failure === reasonFor('LEARNER_RPC_NOT_SUPPORTED')
    // A learner rejects logins, but accepts a token from a voter.
    const token = isLearner ? await metricsToken(this.#session, this.#timeoutMs) : undefined
    return token === undefined ? result : await this.#statusWith(endpoint, { ...settings, token })
  }

  /** Uses a serializable member list, which needs no quorum. */
  async #statusWith(endpoint: string, settings: ClientOptions): Promise<StatusResult> {
    const client = this.#connect(settings)
    const options = { timeoutMs: this.#timeoutMs }
    let view: ClusterView | undefined
    try {
      view = {
        endpoint,
        status: await client.call(METHODS.status, {}, options),
        members: undefined,
      }
      const { members } = await client.call(METHODS.memberList, { linearizable: false }, options)
      return { endpoint, view: { ...view, members }, failure: '' }
    } catch (error) {
      return { endpoint, view, failure: reasonOf(error) }
    }
  }

  /** Endpoints with the same member id are one process with two addresses, or two clusters. */
  #withStartTimes(results: readonly StatusResult[]): Promise<readonly StatusResult[]> {
    const withStartTime = async (result: StatusResult): Promise<StatusResult> => {
      const { endpoint, view } = result
      const id = idOf(view)
      const isShared = results.some((other) => other !== result && idOf(other.view) === id)
      if (view === undefined || !isShared) return result
      const { tls } = await this.#session.settings()
      const options = { tls, timeoutMs: this.#timeoutMs }
      const metrics = new MemberMetrics(await fetchMetrics(endpoint, options).catch(() => ''))
      // A load balancer may have passed this request to another member.
      const [server] = metrics.samples('etcd_server_id')
      if (server?.labels.server_id !== id?.toString(16)) return result
      return { ...result, view: { ...view, startedS: metrics.value('process_start_time_seconds') } }
    }
    return Promise.all(results.map(withStartTime))
  }

  /** The endpoint to examine: the first with a member list, preferably with a leader. */
  async #reference(results: readonly StatusResult[]): Promise<ClusterView> {
    const views = results.flatMap(({ view }) => (view?.members === undefined ? [] : [view]))
    const reference = views.find(({ status }) => status.leader !== 0n) ?? views[0]
    if (reference !== undefined) return reference
    const failures = results.map(({ endpoint, failure }) => `${endpoint}: ${failure}`)
    if (results.some(({ startupState }) => startupState !== undefined))
      throw new CommandFailure(notServingYet(results), EXIT.findings)
    const leaderless = await this.#leaderless()
    if (leaderless !== undefined) {
      const others = failures.filter((_, at) => results[at]?.endpoint !== leaderless)
      throw new CommandFailure(noLeaderAt(leaderless, others), EXIT.findings)
    }
    const isAnyRunning = this.#needLogin.size > 0 || results.some(({ view }) => view !== undefined)
    const what = isAnyRunning ? 'no endpoint lists the members' : 'no endpoint responds'
    throw new CommandFailure(visibleText(`${what}: ${failures.join('; ')}`), EXIT.badConnection)
  }

  /**
   * Finds an endpoint whose member has no leader. `/health` reports that without authentication.
   */
  async #leaderless(): Promise<string | undefined> {
    const { tls } = await this.#session.settings()
    for (const endpoint of this.#needLogin) {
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
  async #observe(
    member: Member,
    reference: ClusterView,
    given: readonly StatusResult[],
  ): Promise<Observation> {
    const isOfMember = (view: ClusterView | undefined): boolean =>
      view !== undefined && idOf(view) === member.ID && !areSeparate(reference, view)
    let view = given.map((result) => result.view).find(isOfMember)
    const failures: string[] = []
    let startupState: StartupState | undefined
    for (const url of view === undefined ? member.clientURLs : []) {
      const result = given.find(({ endpoint }) => endpoint === url) ?? (await this.#status(url))
      if (result.view !== undefined) this.#views.set(url, result.view)
      if (isOfMember(result.view)) {
        view = result.view
        break
      }
      startupState ??= result.startupState
      const stranger = 'a different member or cluster responds at that URL'
      failures.push(result.view === undefined ? result.failure : stranger)
    }
    const name = member.name || idToHex(member.ID)
    const running = view?.endpoint ?? member.clientURLs.find((url) => this.#needLogin.has(url))
    const endpoint = running ?? (member.clientURLs.join(',') || 'no URL')
    const failure = view === undefined ? failures.join('; ') || 'it has no client URL yet' : ''
    const absence = view === undefined && { startupState }
    return { ...NO_DETAILS, ...absence, member, name, endpoint, status: view?.status, failure }
  }

  async #withDetails(observation: Observation, newestIndex: number): Promise<Observation> {
    const { name, endpoint, status } = observation
    if (status === undefined && !this.#needLogin.has(endpoint)) return observation
    const seemsToLag = status !== undefined && newestIndex - status.raftAppliedIndex >= LAG_ENTRIES
    const later = seemsToLag ? await this.#status(endpoint) : undefined
    const laterAppliedIndex = later?.view?.status.raftAppliedIndex
    return { ...observation, ...(await this.#fetchDetails(name, endpoint)), laterAppliedIndex }
  }

  async #fetchDetails(name: string, endpoint: string): Promise<Details> {
    const { tls } = await this.#session.settings()
    const options = { tls, timeoutMs: this.#timeoutMs }
    const sentMs = Date.now()
    try {
      const page = await fetchFromMember(endpoint, '/metrics', {
        ...options,
        readsCertificates: true,
        token: this.#token,
      })
      const receivedMs = Date.now()
      const metrics = new MemberMetrics(page.status === 200 ? page.text : '')
      if (metrics.isEmpty)
        this.#unseen.push(
          `The metrics of ${name}: ${endpoint}/metrics returns none (status ${page.status}).`,
        )
      return {
        metrics: metrics.isEmpty ? undefined : metrics,
        flags: await flagsAt(endpoint, options),
        // The header is truncated to seconds, which loses 500 ms on average.
        clockAheadMs: clockAheadOf(page.dateMs + 500, { sentMs, receivedMs }),
        ...serverCertificateEnds(page.certificates, tls),
      }
    } catch (error) {
      const why = isError(error) ? error.message : String(error)
      this.#unseen.push(`The metrics of ${name}: ${why}.`)
      return NO_DETAILS
    }
  }

  /** If the list fails, the check still reports that there are throttles. */
  async #throttles(observations: readonly Observation[], client: EtcdClient) {
    const members = observations.flatMap(({ metrics, member }) =>
      metrics?.value(THROTTLES_METRIC) ? [member] : [],
    )
    const lister = new ClientLister(this.#session, client, { limit: 1, timeoutMs: this.#timeoutMs })
    return (await lister.list(members).catch(() => undefined))?.lists ?? []
  }

  /** Reading keys needs the credentials if authentication is enabled. */
  async #survey(observations: readonly Observation[]): Promise<Survey | undefined> {
    const settings = await this.#session.settings()
    const endpoints = observations.flatMap(({ endpoint, status }) =>
      status === undefined ? [] : [endpoint],
    )
    try {
      const client = this.#connect({ ...settings, endpoints })
      return await surveyPrefixes(client, this.#timeoutMs)
    } catch (error) {
      const why = ClientError.from(error).goText
      this.#unseen.push(`The size of the live keys, which cannot be read: ${why}.`)
      return undefined
    }
  }
}

type Details = Pick<
  Observation,
  'metrics' | 'flags' | 'clockAheadMs' | 'certificateEndMs' | 'caEndMs'
>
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
