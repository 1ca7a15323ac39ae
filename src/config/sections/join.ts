import { failureText } from '../../base/failure-text.js'
import { endpointsIn, parseEndpoint } from '../../client/transport/endpoint.js'
import { readInviteToken } from '../../core/auth/invite.js'
import type { Settings } from '../sources/settings.js'

/** The running cluster that a member without data joins automatically. */
export interface JoinConfig {
  /** Client or peer URLs of its members; at least one. */
  readonly urls: readonly string[]
  readonly token: string
  readonly user: string
  readonly password: string
  /** Whether the members of `--initial-cluster` may bootstrap a cluster if they find none. */
  readonly hasFounders: boolean
}

const joinUrls = (settings: Settings): readonly string[] => endpointsIn(settings.get('join'))

/** The cluster to join; undefined without `--join`. */
export function joinConfig(settings: Settings): JoinConfig | undefined {
  const urls = joinUrls(settings)
  if (urls.length === 0) return undefined
  const isExisting =
    settings.isGiven('initial-cluster-state') &&
    settings.get('initial-cluster-state') === 'existing'
  return {
    urls,
    token: settings.get('join-token').trim(),
    user: settings.get('join-user'),
    password: settings.get('join-password'),
    hasFounders: settings.get('initial-cluster') !== '' && !isExisting,
  }
}

/** Bootstrap flags that conflict with `--join`. */
const CONFLICTING_FLAGS = ['discovery', 'discovery-srv', 'discovery-token'] as const

/** The error message if the join settings are invalid or conflict with others. */
export function joinProblem(settings: Settings): string | undefined {
  const config = joinConfig(settings)
  if (config === undefined) return undefined
  const other = CONFLICTING_FLAGS.find((name) => settings.get(name) !== '')
  if (other !== undefined) return `--join and --${other} are mutually exclusive: remove one of them`
  if (settings.isGiven('initial-cluster-state') && settings.get('initial-cluster-state') === 'new')
    return '--join requires a running cluster: remove --initial-cluster-state=new'
  if (settings.get('proxy') !== 'off')
    return '--join and --proxy are mutually exclusive: remove one of them'
  for (const url of config.urls) {
    try {
      parseEndpoint(url)
    } catch (error) {
      return `--join: ${failureText(error)}`
    }
  }
  return credentialsProblem(config)
}

function credentialsProblem({ token, user, password }: JoinConfig): string | undefined {
  if (token !== '' && user !== '') return 'give --join-token or --join-user, not both'
  if (token !== '' && readInviteToken(token) === undefined)
    return "--join-token is not a valid token from 'etcdctl member invite': it may be truncated"
  if ((user === '') !== (password === '')) return '--join-user and --join-password must both be set'
  return undefined
}
