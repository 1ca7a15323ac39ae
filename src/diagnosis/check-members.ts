/** Checks membership: reachability, quorum, fault tolerance, replication lag and versions. */
import {
  describeUnhealthy,
  type StartupState,
  startupStateText,
  type UnhealthyReason,
} from '../base/health-state.js'
import { idToHex } from '../base/ids.js'
import { quorumOf } from '../core/membership/reconfiguration.js'
import { historyMismatchMs } from './check-split-brain.js'
import {
  type Examination,
  hasLeader,
  isConnected,
  isUp,
  isVoter,
  listed,
  listedByValue,
  namesBy,
  type Observation,
  TIMEOUT_REASON,
} from './examination.js'
import type { Finding } from './finding.js'
import { etcdctl, howToAddMember, joinFlag, removeMember } from './suggestion.js'

/** A member that is this many entries behind counts as lagging. */
export const LAG_ENTRIES = 5000
const PERMANENT_FLAG = 'permanent-learners'

/** The advice of docs/operate/disaster-recovery.md, as a clause. */
export const QUORUM_REMEDY =
  'start the members that are down, or repair the network between the members. Only if their ' +
  'data is lost, stop the survivors and run "etcdutl rescue" on the surviving data directories'

/** What to do about a member that is running, but serves no clients yet. */
export const STARTUP_REMEDIES: Readonly<Record<StartupState, string>> = {
  starting: 'wait, and check again; its server log shows what it waits for',
  repairing:
    'leave it running, and start any member that is down; its server log shows the progress',
  waiting_for_quorum: 'start the members that are down, or repair the network between the members',
}

const isReachedByPeers = ({ member }: Observation, { observations }: Examination): boolean =>
  observations.some((peer) => isConnected(peer, member.ID))

/** Metrics need no login, so a member may report them although its status is unknown. */
const reportsLeader = ({ metrics }: Observation): boolean =>
  metrics?.value('etcd_server_has_leader') === 1

const isReceivingBackend = ({ member }: Observation, { observations }: Examination): boolean =>
  observations
    .flatMap(({ metrics }) => metrics?.samples('etcd_network_snapshot_send_inflights_total') ?? [])
    .some(({ labels, value }) => labels.To === idToHex(member.ID) && value > 0)

/** A member that its peers reach counts toward the quorum, even if it is unreachable from here. */
const votes = (observation: Observation, examination: Examination): boolean =>
  historyMismatchMs(observation, examination) === undefined &&
  (isUp(observation) || reportsLeader(observation) || isReachedByPeers(observation, examination))

function votersOf(examination: Examination) {
  const voters = examination.observations.filter(isVoter)
  const up = voters.filter((observation) => votes(observation, examination))
  return { voters, up, quorum: quorumOf(voters.length) }
}

/** Without a quorum, a `member add` cannot be undone by `member remove`. */
function unstartedRemedy(examination: Examination): string {
  const start = 'start it with --initial-cluster-state existing'
  const { voters, up } = votersOf(examination)
  const [sole, ...others] = voters.filter(({ member }) => member.name !== '')
  if (sole === undefined || others.length > 0 || !up.includes(sole)) return start
  return (
    `${start}. If that URL is wrong, restart ${sole.name} once with --force-new-cluster, which ` +
    'keeps its data and removes all other members'
  )
}

function absenceOf(observation: Observation, examination: Examination): Finding {
  const { endpoint, failure, member, name: about, startupState } = observation
  const { up, quorum } = votersOf(examination)
  // A membership change needs a quorum.
  const removal = up.length < quorum ? undefined : [removeMember(examination, observation)]
  if (startupState !== undefined) {
    const what = `It is ${startupStateText(startupState)}, and serves no clients yet.`
    const severity = startupState === 'waiting_for_quorum' ? 'broken' : 'danger'
    return { severity, about, what, remedy: STARTUP_REMEDIES[startupState] }
  }
  if (member.name === '') {
    const counts = member.isLearner ? '' : ' It still counts toward the quorum.'
    const what = `It was added at ${member.peerURLs.join(',')} and has never started.${counts}`
    const finding = { severity: 'danger', about, what } as const
    return removal === undefined
      ? { ...finding, remedy: unstartedRemedy(examination) }
      : { ...finding, remedy: 'start it, or remove it', commands: removal }
  }
  if (isReceivingBackend(observation, examination)) {
    const what = 'It is fetching a backend from another member, and serves no clients until then.'
    const remedy = 'wait, and check again; its server log says why it needs one'
    return { severity: 'danger', about, what, remedy }
  }
  if (observation.metrics !== undefined) {
    const state = reportsLeader(observation) ? 'is running' : 'is running without a leader'
    const what = `It ${state}, but did not report its status at ${endpoint}: ${failure}.`
    if (reportsLeader(observation))
      return { severity: 'danger', about, what, remedy: 'check its CPU, disk and server log' }
    const remedy = 'check the network between it and the other members'
    return { severity: 'broken', about, what, remedy }
  }
  const isSlow = failure.endsWith(TIMEOUT_REASON)
  if (isReachedByPeers(observation, examination)) {
    // The console queries the other members through their peer URLs.
    if (member.peerURLs.includes(endpoint)) {
      const what = `Other members are connected to it, but ${failure} in time.`
      const remedy = 'check whether it is overloaded, and the network between the members'
      return { severity: 'danger', about, what, remedy }
    }
    const what =
      `The other members reach it, but ${endpoint} is unreachable from here: ${failure}. ` +
      'Clients on this host may be affected too.'
    const route = 'its --advertise-client-urls, and any firewall in between'
    const remedy = isSlow ? `check whether it is overloaded; then check ${route}` : `check ${route}`
    return { severity: 'danger', about, what, remedy }
  }
  const what = `It is unreachable at ${endpoint}: ${failure}.`
  const restart = failure.includes('connection refused')
    ? 'restart it'
    : 'check its host and the network, and restart it if it has stopped or hangs'
  if (removal === undefined) return { severity: 'broken', about, what, remedy: restart }
  const join = joinFlag(examination)
  if (join !== undefined) {
    // The procedure of docs/operate/membership.md.
    const remedy =
      `${restart}. Only if its data is lost, move away what is left, and start it with ` +
      `--initial-cluster-state=existing ${join}; it then replaces the old member`
    return { severity: 'broken', about, what, remedy }
  }
  const remedy =
    `${restart}. Only if its data is lost, move away what is left, and remove it with this ` +
    `command; then ${howToAddMember(examination)}`
  return { severity: 'broken', about, what, remedy, commands: removal }
}

function checkPresence(examination: Examination): readonly Finding[] {
  const { observations } = examination
  const { up, quorum } = votersOf(examination)
  const isLed = up.length >= quorum && observations.some(hasLeader)
  return observations.flatMap((observation): readonly Finding[] => {
    if (historyMismatchMs(observation, examination) !== undefined) return []
    if (!isUp(observation)) return [absenceOf(observation, examination)]
    if (hasLeader(observation) || !isLed) return []
    const what = 'It has no leader although the others have one, so its clients cannot write.'
    const urls = observation.member.peerURLs.join(',')
    const remedy = `check the network between the other members and its peer URL ${urls}`
    return [{ severity: 'broken', about: observation.name, what, remedy }]
  })
}

const UNHEALTHY_REMEDIES: readonly (readonly [UnhealthyReason, string])[] = [
  ['no_leader', 'check the network between it and the other members'],
  ['disk_full', 'free some space on its disk, or enlarge the disk; it then resumes by itself'],
  ['disk_stalled', 'check the disk of its WAL, and the kernel log'],
  [
    'awaiting_snapshot',
    'wait, and check again; if this lasts, its server log says why the transfer fails',
  ],
  ['apply_lag', 'check its CPU and the disk of its data directory'],
]

/** The members' own health states. Other checks report a member that knows no leader. */
function checkHealthStates({ observations }: Examination): readonly Finding[] {
  return observations.flatMap((observation) => {
    const samples = observation.metrics?.samples('etcd_server_unhealthy')
    const state = samples?.find(({ value }) => value === 1)?.labels.reason
    if (state === 'no_leader' && !hasLeader(observation)) return []
    return UNHEALTHY_REMEDIES.filter(([reason]) => reason === state).map(
      ([reason, remedy]): Finding => {
        const what = `It cannot serve writes or linearizable reads (${describeUnhealthy(reason)}).`
        return { severity: 'broken', about: observation.name, what, remedy }
      },
    )
  })
}

function checkQuorum(examination: Examination): readonly Finding[] {
  const { voters, up, quorum } = votersOf(examination)
  const about = 'cluster'
  const count = `${up.length} of ${voters.length} voters`
  if (up.length < quorum) {
    // Without metrics, the connections of a member that has a leader are unknown.
    const led = up.find((one) => hasLeader(one) && one.metrics === undefined)
    if (led !== undefined) {
      const what = `Only ${count} respond, but ${led.name} has a leader, so there may be a quorum.`
      const remedy = 'check whether the cluster serves linearizable reads'
      const commands = [etcdctl(examination, ['endpoint', 'health'], { at: [led] })]
      return [{ severity: 'danger', about, what, remedy, commands }]
    }
    const what = `There is no quorum: ${count} respond, and ${quorum} are needed. Writes fail.`
    return [{ severity: 'broken', about, what, remedy: QUORUM_REMEDY }]
  }
  if (up.some(isUp) && !up.some(hasLeader) && !up.some(reportsLeader)) {
    const what = 'A quorum is running, but no member that responds has a leader. Writes fail.'
    const urls = listed(voters.flatMap(({ member }) => member.peerURLs))
    const remedy = `if this lasts, check the server logs and the network between ${urls}`
    return [{ severity: 'broken', about, what, remedy }]
  }
  if (voters.length === 1) {
    const what = 'There is only one voter: it is a single point of failure.'
    const remedy = `add two members; for each, ${howToAddMember(examination)}`
    return [{ severity: 'advice', about, what, remedy }]
  }
  if (up.length > quorum) return []
  if (up.length < voters.length) {
    const what = `${count} respond: if one more fails, writes stop.`
    const isAnyDown = voters.some((one) => !up.includes(one) && one.startupState === undefined)
    const remedy = isAnyDown
      ? 'repair or replace the members that are down first'
      : 'stop no member until all of them serve clients'
    return [{ severity: 'danger', about, what, remedy }]
  }
  const what = `${voters.length} voters tolerate no failure: if one fails, writes stop.`
  const remedy = `add a member: ${howToAddMember(examination)}`
  return [{ severity: 'danger', about, what, remedy }]
}

/** Whether a member is known to name this learner in its `--permanent-learners`. */
const isPermanentLearner = ({ member }: Observation, { observations }: Examination): boolean =>
  member.isLearner &&
  observations
    .map(({ flags, settings }) => settings?.get(PERMANENT_FLAG) ?? flags.get(PERMANENT_FLAG))
    .some((names) => names?.split(/\s*,\s*/).includes(member.name))

/** Silent while a member is down or a learner waits: those findings change the size first. */
function checkSize(examination: Examination): readonly Finding[] {
  const observations = examination.observations.filter(
    (one) => !isPermanentLearner(one, examination),
  )
  const { length } = observations
  const isSettled = observations.every((one) => isVoter(one) && hasLeader(one))
  const followers = observations.filter(({ member, status }) => status?.leader !== member.ID)
  // Prefer a member that the user's endpoints do not depend on.
  const given = examination.connection?.endpoints ?? []
  const follower =
    followers.findLast(({ endpoint }) => !given.includes(endpoint)) ?? followers.at(-1)
  if (length < 4 || length % 2 === 1 || !isSettled || follower === undefined) return []
  const what =
    `${length} voters tolerate no more failures than ${length - 1}, and each write needs a ` +
    'larger quorum.'
  const remedy = `add a member, or remove one, for example ${follower.name}`
  const commands = [removeMember(examination, follower)]
  return [{ severity: 'advice', about: 'cluster', what, remedy, commands }]
}

function checkLearners(examination: Examination): readonly Finding[] {
  const { observations } = examination
  const leader = observations.find(({ member, status }) => status?.leader === member.ID)?.status
  return observations.flatMap((observation): readonly Finding[] => {
    const { member, name: about, status, laterAppliedIndex } = observation
    if (!member.isLearner || status === undefined || leader === undefined) return []
    if (status.leader === 0n) return []
    if (leader.raftIndex - Math.max(status.raftIndex, laterAppliedIndex ?? 0) >= LAG_ENTRIES) {
      const what = 'It is a learner that is still catching up.'
      const remedy = 'wait and check again; a learner that keeps lagging has a slow disk or network'
      return [{ severity: 'advice', about, what, remedy }]
    }
    if (isPermanentLearner(observation, examination)) return []
    const what = 'It is a learner that has caught up with the leader and can be promoted.'
    const commands = [etcdctl(examination, ['member', 'promote', idToHex(member.ID)])]
    const remedy = 'promote it to a voter, unless it is meant to stay a learner'
    return [{ severity: 'advice', about, what, remedy, commands }]
  })
}

function checkLag(examination: Examination): readonly Finding[] {
  const peers = examination.observations.filter(
    (observation) => historyMismatchMs(observation, examination) === undefined,
  )
  const newest = Math.max(0, ...peers.map(({ status }) => status?.raftIndex ?? 0))
  return peers.flatMap(({ member, name, status, laterAppliedIndex }): readonly Finding[] => {
    const behind = newest - (laterAppliedIndex ?? status?.raftAppliedIndex ?? newest)
    if (behind < LAG_ENTRIES || member.isLearner) return []
    const what = `It is ${behind} entries behind the others and serves stale data.`
    const commands = [etcdctl(examination, ['top', '--cluster', '--once'])]
    return [{ severity: 'danger', about: name, what, remedy: 'check its disk and CPU', commands }]
  })
}

/** The minor version: `3.7.4` and `3.7.2` are compatible. */
const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.')

/** Mixed etcd versions or, if those agree, mixed releases of this project. */
function checkVersions({ observations }: Examination): readonly Finding[] {
  const versions = namesBy(observations, ({ status }) => status?.version)
  const mixed =
    versions.size > 1 ? versions : namesBy(observations, ({ metrics }) => metrics?.release)
  if (mixed.size < 2) return []
  const areMinors = new Set([...versions.keys()].map(minorOf)).size > 1
  const kind = mixed === versions && !areMinors ? 'patch versions' : 'releases'
  const consequence = areMinors ? ' The oldest determines the cluster version.' : ''
  const what = `The members run different ${kind}: ${listedByValue(mixed)}.${consequence}`
  const remedy = 'finish the rolling upgrade: replace the binary and restart one member at a time'
  return [{ severity: areMinors ? 'danger' : 'advice', about: 'cluster', what, remedy }]
}

export const checkMembers = (examination: Examination): readonly Finding[] =>
  [
    checkQuorum,
    checkPresence,
    checkHealthStates,
    checkLag,
    checkVersions,
    checkSize,
    checkLearners,
  ].flatMap((check) => check(examination))
