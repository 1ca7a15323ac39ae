/** Describes the throttles of `etcdctl clients throttle`, for `clients` and `doctor`. */
import { goDuration } from '../base/format/go-duration.js'
import type { ClientThrottle } from '../wire/overviewpb.js'
import { type Examination, isUp, listed, type MemberThrottles } from './examination.js'
import type { Finding } from './finding.js'
import { etcdctl } from './suggestion.js'

export const THROTTLES_METRIC = 'etcd_server_client_throttles'

/** One throttle, with the members that enforce it. */
export type ThrottleGroup = ClientThrottle & { readonly members: readonly string[] }

/** Combines the equal throttles of several members. */
export function groupThrottles(lists: readonly MemberThrottles[]): readonly ThrottleGroup[] {
  const groups = new Map<string, ThrottleGroup>()
  for (const { name, throttles } of lists) {
    for (const throttle of throttles) {
      const key = `${throttle.callsPerSecond} ${throttle.host} ${throttle.user}`
      const { members = [], waitingCalls = 0 } = groups.get(key) ?? {}
      const total = waitingCalls + throttle.waitingCalls
      groups.set(key, { ...throttle, waitingCalls: total, members: [...members, name] })
    }
  }
  return [...groups.values()]
}

const targetOf = ({ user, host }: ClientThrottle): readonly string[] =>
  user === '' ? ['host', host] : ['user', user]

/** Describes a throttle in sentences, and names those of `all` members that lack it. */
export function throttleText(group: ThrottleGroup, all: readonly string[]): string {
  const { callsPerSecond: rate, members, leftMs, waitingCalls } = group
  const effect = rate === 0 ? 'blocked' : `throttled to ${rate} calls/s per member`
  const others = all.filter((name) => !members.includes(name))
  const where = `on ${listed(members)}${others.length > 0 ? `, but not on ${listed(others)}` : ''}`
  const left = goDuration(Math.ceil(leftMs / 1000) * 1000)
  const waiting = waitingCalls > 0 ? ` Waiting calls: ${waitingCalls}.` : ''
  return `The ${targetOf(group).join(' ')} is ${effect} for the next ${left} ${where}.${waiting}`
}

/** Reports every throttle, which could otherwise be mistaken for a slow cluster. */
export function checkThrottles(examination: Examination): readonly Finding[] {
  const { observations, throttles = [] } = examination
  const unlisted = observations
    .filter(({ metrics }) => (metrics?.value(THROTTLES_METRIC) ?? 0) > 0)
    .flatMap(({ name }) => (throttles.some((list) => list.name === name) ? [] : [name]))
  const known = observations.flatMap((one) =>
    isUp(one) && !unlisted.includes(one.name) ? [one.name] : [],
  )
  const findings = groupThrottles(throttles).map((group) => ({
    about: listed(group.members),
    what: throttleText(group, known),
    remedy: 'fix the client, and then lift the throttle',
    commands: [etcdctl(examination, ['clients', 'unthrottle', ...targetOf(group)])],
  }))
  if (unlisted.length > 0) {
    const [what, remedy] = ['Some clients are throttled.', 'list them, with the root role']
    const commands = [etcdctl(examination, ['clients'])]
    findings.push({ about: listed(unlisted), what, remedy, commands })
  }
  return findings.map((finding) => ({ severity: 'advice', ...finding }))
}
