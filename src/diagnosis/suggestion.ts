/** Builds the commands that findings suggest. */
import { shellCommand, shellWord } from '../base/format/shell-word.js'
import { idToHex } from '../base/ids.js'
import { type Examination, hasLeader, isUp, isVoter, type Observation } from './examination.js'

/** `--command-timeout` for commands that rewrite the backend. The default is too short. */
const MAINTENANCE_TIMEOUT = '10m'

interface CommandOptions {
  /** The members to send the command to. Default: the given endpoints that can serve it. */
  readonly at?: readonly Observation[]
  /** A member that the command must not be sent to. */
  readonly except?: Observation
  readonly isSlow?: boolean
}

/** Prefers the given endpoints. Leaves out members that are down, learners, or have no leader. */
function usableEndpoints(
  { observations, connection }: Examination,
  except?: Observation,
): readonly string[] {
  const up = observations.filter((one) => one !== except && isUp(one))
  const serving = up.filter((one) => isVoter(one) && hasLeader(one))
  const all = (serving.length > 0 ? serving : up).map(({ endpoint }) => endpoint)
  const given = connection?.endpoints.filter((endpoint) => all.includes(endpoint)) ?? []
  return given.length > 0 ? given : all
}

/** An `etcdctl` command line that reaches the examined cluster. */
export function etcdctl(
  examination: Examination,
  words: readonly string[],
  { at, except, isSlow = false }: CommandOptions = {},
): string {
  const { flags = [], variables = {} } = examination.connection ?? {}
  const endpoints = at?.map(({ endpoint }) => endpoint) ?? usableEndpoints(examination, except)
  const settings = [
    ['endpoints', 'ETCDCTL_ENDPOINTS', endpoints.join(',')] as const,
    ...(isSlow
      ? [['command-timeout', 'ETCDCTL_COMMAND_TIMEOUT', MAINTENANCE_TIMEOUT] as const]
      : []),
  ]
  const assignments: string[] = []
  const own: string[] = []
  for (const [flag, variable, value] of settings) {
    // etcdctl rejects a flag that differs from its variable, so the variable is overridden.
    if ((variables[variable] ?? value) === value) own.push(`--${flag}`, value)
    else assignments.push(`${variable}=${shellWord(value)} `)
  }
  return assignments.join('') + shellCommand(['etcdctl', ...own, ...flags, ...words])
}

/** Removes a member, through the other members. */
export const removeMember = (examination: Examination, observation: Observation): string =>
  etcdctl(examination, ['member', 'remove', idToHex(observation.member.ID)], {
    except: observation,
  })

/** Whether the member is known to run this project's server. */
export const hasExtensions = ({ metrics }: Observation): boolean => metrics?.hasExtensions === true

const JOIN_CREDENTIALS =
  ' (with authentication, also --join-token with a token from "etcdctl member invite NAME", ' +
  'unless its certificate or --join-user names a user with the root role)'

/** No metric says whether authentication is enabled, but without a user it cannot be. */
const mayNeedCredentials = ({ metrics }: Observation): boolean =>
  (metrics?.value('etcd_debugging_auth_revision') ?? 0) > 1

/** The `--join` flags for a new member; undefined unless all members that are up support them. */
export function joinFlag(examination: Examination, except?: Observation): string | undefined {
  const up = examination.observations.filter(isUp)
  const urls = up.filter((one) => one !== except).flatMap(({ member }) => member.clientURLs)
  if (urls.length === 0 || !up.every(hasExtensions)) return undefined
  return `--join ${shellWord(urls.join(','))}${up.some(mayNeedCredentials) ? JOIN_CREDENTIALS : ''}`
}

/** How to add a member to this cluster, as a clause. Only the user knows the new member's URLs. */
export function howToAddMember(examination: Examination, except?: Observation): string {
  const join = joinFlag(examination, except)
  return join === undefined
    ? 'register it with "etcdctl member add" and start it with an empty data directory'
    : `start it with an empty data directory and ${join}`
}
