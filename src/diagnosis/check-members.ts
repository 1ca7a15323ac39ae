/** Checks membership: reachability, quorum, fault tolerance, replication lag and versions. */
import { idToHex } from '../base/ids.js'
import { quorumOf } from '../core/membership/reconfiguration.js'
import {
  connectedTo,
  type Examination,
  isUp,
  isVoter,
  listed,
  type Observation,
} from './examination.js'
import type { Finding } from './finding.js'

/** A member that is this many entries behind counts as lagging. */
const LAG_ENTRIES = 5000

const replaceCommand = ({ member }: Observation): string =>
  `restart it; if its disk is lost: etcdctl member remove ${idToHex(member.ID)}, then etcd ` +
  '--join with an empty data directory'

function checkPresence({ observations }: Examination): readonly Finding[] {
  return observations.flatMap((observation): readonly Finding[] => {
    const { endpoint, failure, member, name } = observation
    if (isUp(observation)) return []
    const about = name
    if (member.name === '') {
      const counts = member.isLearner ? '' : ' It still counts toward the quorum.'
      const what = `It was added and has never started.${counts}`
      const remedy = `start it, or remove it: etcdctl member remove ${idToHex(member.ID)}`
      return [{ severity: 'danger', about, what, remedy }]
    }
    if (connectedTo(member.ID, observations) > 0) {
      const what =
        `The other members reach it, but ${endpoint} is unreachable from here: ${failure}. ` +
        'Clients on this host may be affected too.'
      const remedy = "check the member's --advertise-client-urls, and any firewall in between"
      return [{ severity: 'danger', about, what, remedy }]
    }
    const what = `It is unreachable at ${endpoint}: ${failure}.`
    return [{ severity: 'broken', about, what, remedy: replaceCommand(observation) }]
  })
}

/** A member that its peers reach counts toward the quorum, even if it is unreachable from here. */
const votes = (observation: Observation, { observations }: Examination): boolean =>
  isUp(observation) || connectedTo(observation.member.ID, observations) > 0

function checkQuorum(examination: Examination): readonly Finding[] {
  const voters = examination.observations.filter(isVoter)
  const up = voters.filter((observation) => votes(observation, examination))
  const quorum = quorumOf(voters.length)
  const about = 'cluster'
  const count = `${up.length} of ${voters.length} voters`
  if (up.length < quorum) {
    const what = `There is no quorum: ${count} respond, and ${quorum} are needed. Writes fail.`
    const remedy =
      'start the members that are down; if their disks are lost, assess the remaining data ' +
      'with: etcdutl rescue DATA-DIR...'
    return [{ severity: 'broken', about, what, remedy }]
  }
  const leaderless = up.filter(({ status }) => status !== undefined && status.leader === 0n)
  if (leaderless.length === up.filter(isUp).length && leaderless.length > 0) {
    const what = 'The members are running but elect no leader: they cannot reach each other.'
    const remedy = 'check the peer URLs (etcdctl member list) and the server logs'
    return [{ severity: 'broken', about, what, remedy }]
  }
  if (voters.length === 1) {
    const what = 'There is only one voter: it is a single point of failure.'
    return [{ severity: 'advice', about, what, remedy: 'add two members: etcd --join URL' }]
  }
  if (up.length > quorum) return []
  if (up.length < voters.length) {
    const what = `${count} respond: if one more fails, writes stop.`
    const remedy = 'repair or replace the members that are down first'
    return [{ severity: 'danger', about, what, remedy }]
  }
  const what = `${voters.length} voters tolerate no failure: if one fails, writes stop.`
  return [{ severity: 'danger', about, what, remedy: 'add a member: etcd --join URL' }]
}

function checkSize({ observations }: Examination): readonly Finding[] {
  const { length } = observations.filter(isVoter)
  if (length < 4 || length % 2 === 1) return []
  const what =
    `${length} voters tolerate no more failures than ${length - 1}, and each write needs a ` +
    'larger quorum.'
  const remedy = 'remove a member (etcdctl member leave NAME), or add one (etcd --join URL)'
  return [{ severity: 'advice', about: 'cluster', what, remedy }]
}

function checkLearners({ observations }: Examination): readonly Finding[] {
  const leader = observations.find(({ member, status }) => status?.leader === member.ID)?.status
  return observations.flatMap(({ member, name, status }): readonly Finding[] => {
    if (!member.isLearner || status === undefined || leader === undefined) return []
    const isCaughtUp = leader.raftIndex - status.raftIndex < LAG_ENTRIES
    const what = isCaughtUp
      ? 'It is a learner that has caught up with the leader and can be promoted.'
      : 'It is a learner that is still catching up.'
    const remedy = isCaughtUp
      ? `etcdctl member promote ${idToHex(member.ID)}`
      : 'wait and check again; a learner that keeps lagging has a slow disk or network'
    return [{ severity: 'advice', about: name, what, remedy }]
  })
}

function checkLag({ observations }: Examination): readonly Finding[] {
  const newest = Math.max(0, ...observations.map(({ status }) => status?.raftIndex ?? 0))
  return observations.flatMap(({ member, name, status }): readonly Finding[] => {
    const behind = status === undefined ? 0 : newest - status.raftAppliedIndex
    if (behind < LAG_ENTRIES || member.isLearner) return []
    const what = `It is ${behind} entries behind the others and serves stale data.`
    const remedy = 'check its disk and CPU: etcdctl top --cluster'
    return [{ severity: 'danger', about: name, what, remedy }]
  })
}

/** The minor version: `3.7.4` and `3.7.2` are compatible. */
const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.')

function checkVersions({ observations }: Examination): readonly Finding[] {
  const up = observations.flatMap(({ name, status }) =>
    status === undefined ? [] : [{ name, version: status.version }],
  )
  const versions = [...new Set(up.map(({ version }) => version))].sort()
  if (versions.length < 2) return []
  const shown = versions
    .map(
      (one) =>
        `${one} on ${listed(up.flatMap(({ name, version }) => (version === one ? [name] : [])))}`,
    )
    .join('; ')
  const areMinors = new Set(versions.map(minorOf)).size > 1
  const what = areMinors
    ? `The members run different releases: ${shown}. The oldest determines the cluster version.`
    : `The members run different patch versions: ${shown}.`
  const remedy = 'finish the rolling upgrade: replace the binary and restart one member at a time'
  return [{ severity: areMinors ? 'danger' : 'advice', about: 'cluster', what, remedy }]
}

export const checkMembers = (examination: Examination): readonly Finding[] =>
  [checkQuorum, checkPresence, checkLag, checkVersions, checkSize, checkLearners].flatMap((check) =>
    check(examination),
  )
