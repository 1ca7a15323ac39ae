/** Checks that tenants are within their limits, and that every member enforces the limits. */
import { humanSize } from '../base/format/human-size.js'
import { ago, type Examination, listed } from './examination.js'
import type { Finding } from './finding.js'
import { etcdctl } from './suggestion.js'

const LIMIT = 'etcd_server_tenant_limit'
const BYTES = 'etcd_server_tenant_bytes'
const HISTORY = 'etcd_server_tenant_history_bytes'
const LAST_REFUSAL = 'etcd_server_tenant_last_refusal_timestamp_seconds'
/** A rejection within this time counts as current. */
const RECENT_MS = 300_000
/** The fraction of a limit at which a finding is advice. */
const NEARLY_FULL = 0.9
/** How many tenants a finding about the backend quota names. */
const LARGEST_MAX = 3

interface Resource {
  readonly flag: string
  /** The metric with the usage; none for a rate. */
  readonly usage?: string
  /** Default: "limit". */
  readonly noun?: string
  readonly rejected: string
  readonly text: (amount: number) => string
  /** How the tenant can get by with its limit. */
  readonly reduce: string
}

/** By the `of` label of the metrics. */
const RESOURCES: Readonly<Record<string, Resource>> = {
  bytes: {
    flag: '--max-bytes',
    usage: BYTES,
    rejected: 'writes that add data',
    text: humanSize,
    reduce: 'delete some of its keys',
  },
  history_bytes: {
    flag: '--max-history-bytes',
    usage: HISTORY,
    rejected: 'puts',
    text: humanSize,
    noun: 'history limit',
    reduce: 'compact the history, shorten --auto-compaction-retention',
  },
  keys: {
    flag: '--max-keys',
    usage: 'etcd_server_tenant_keys',
    rejected: 'writes that add keys',
    text: (amount) => `${amount} key${amount === 1 ? '' : 's'}`,
    reduce: 'delete some of its keys',
  },
  watches: {
    flag: '--max-watches',
    usage: 'etcd_server_tenant_watches',
    rejected: 'new watches',
    text: (amount) => `${amount} watch${amount === 1 ? '' : 'es'}`,
    reduce: 'close some of its watches',
  },
  writes_per_second: {
    flag: '--writes-per-second',
    rejected: 'writes',
    text: (amount) => `${amount} write${amount === 1 ? '' : 's'} per second`,
    reduce: 'slow down its clients',
  },
}

interface Limit {
  readonly tenant: string
  readonly of: string
  readonly value: number
}

/** The highest value of a metric on any member, by tenant and `of` label. */
function highest({ observations }: Examination, name: string): ReadonlyMap<string, Limit> {
  const found = new Map<string, Limit>()
  for (const { labels, value } of observations.flatMap((one) => one.metrics?.samples(name) ?? [])) {
    const { tenant = '', of = '' } = labels
    const key = `${tenant} ${of}`
    if (value > (found.get(key)?.value ?? 0)) found.set(key, { tenant, of, value })
  }
  return found
}

function checkLimits(examination: Examination): readonly Finding[] {
  const { nowMs } = examination
  const limits = [...highest(examination, LIMIT)]
  const refusals = highest(examination, LAST_REFUSAL)
  return Object.entries(RESOURCES).flatMap(
    ([resource, { flag, usage, noun = 'limit', rejected, text, reduce }]) => {
      const usages = usage === undefined ? undefined : highest(examination, usage)
      return limits.flatMap(([key, { tenant, of, value: limit }]): readonly Finding[] => {
        if (of !== resource) return []
        const used = usages?.get(`${tenant} `)?.value ?? 0
        const refusedMs = (refusals.get(key)?.value ?? 0) * 1000
        const isRefused = nowMs - refusedMs < RECENT_MS
        if (!isRefused && used < NEARLY_FULL * limit) return []
        const state =
          usage === undefined
            ? `It is limited to ${text(limit)}`
            : `It uses ${text(used)} of its ${noun} of ${text(limit)}`
        const isBlocked = isRefused || used >= limit
        const effect = isBlocked ? `Its ${rejected} are rejected` : `At the limit, ${rejected} fail`
        const last = isRefused ? `, most recently ${ago(refusedMs, nowMs)}` : ''
        const raised = String(2 * Math.max(limit, used))
        return [
          {
            severity: isBlocked ? 'broken' : 'advice',
            about: `tenant ${tenant}`,
            what: `${state}. ${effect}${last}.`,
            remedy: `${reduce}, or raise the limit`,
            commands: [etcdctl(examination, ['tenant', 'update', tenant, flag, raised])],
          },
        ]
      })
    },
  )
}

function checkEnforcement({ observations }: Examination): readonly Finding[] {
  if (!observations.some(({ metrics }) => metrics?.value(LIMIT) !== undefined)) return []
  const names = observations.flatMap(({ metrics, name }) =>
    metrics === undefined || metrics.hasExtensions ? [] : [name],
  )
  if (names.length === 0) return []
  const what = `Tenant limits are not enforced for requests that are sent to ${listed(names)}.`
  const remedy = "migrate those members to this server, or keep tenants' clients away from them"
  return [{ severity: 'advice', about: listed(names), what, remedy }]
}

/** A sentence that names the tenants with the most data; undefined if no tenant has any. */
export function largestTenants(examination: Examination): string | undefined {
  const [live, history] = [highest(examination, BYTES), highest(examination, HISTORY)]
  const largest = Array.from(new Map([...live, ...history]), ([key, { tenant }]) => {
    const historyBytes = history.get(key)?.value ?? 0
    return { tenant, historyBytes, bytes: historyBytes + (live.get(key)?.value ?? 0) }
  })
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, LARGEST_MAX)
    .map(({ tenant, bytes, historyBytes }) => {
      const part = historyBytes === 0 ? '' : `, including ${humanSize(historyBytes)} of history`
      return `${tenant} (${humanSize(bytes)}${part})`
    })
  return largest.length === 0 ? undefined : `Tenants with the most data: ${listed(largest)}.`
}

export const checkTenants = (examination: Examination): readonly Finding[] =>
  [checkLimits, checkEnforcement].flatMap((check) => check(examination))
