/** Checks that tenants are within their limits, and that every member enforces the limits. */
import { humanSize } from '../base/format/human-size.js'
import { ago, type Examination, listed } from './examination.js'
import type { Finding } from './finding.js'
import { etcdctl } from './suggestion.js'

const LIMIT = 'etcd_server_tenant_limit'
const LAST_REFUSAL = 'etcd_server_tenant_last_refusal_timestamp_seconds'
/** A rejection within this time counts as current. */
const RECENT_MS = 300_000
/** The fraction of a limit at which a finding is advice. */
const NEARLY_FULL = 0.9

interface Resource {
  readonly flag: string
  /** The metric with the usage; none for a rate. */
  readonly usage?: string
  readonly rejected: string
  readonly text: (amount: number) => string
  /** How the tenant can get by with its limit. */
  readonly reduce: string
}

/** By the `of` label of the metrics. */
const RESOURCES: Readonly<Record<string, Resource>> = {
  bytes: {
    flag: '--max-bytes',
    usage: 'etcd_server_tenant_bytes',
    rejected: 'writes that add data',
    text: humanSize,
    reduce: 'delete some of its keys',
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
    ([resource, { flag, usage, rejected, text, reduce }]) => {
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
            : `It uses ${text(used)} of its limit of ${text(limit)}`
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

export const checkTenants = (examination: Examination): readonly Finding[] =>
  [checkLimits, checkEnforcement].flatMap((check) => check(examination))
