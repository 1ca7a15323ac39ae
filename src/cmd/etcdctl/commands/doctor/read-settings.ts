/** Fetches the security and backup settings of each member. */
import { errors } from '../../../../base/errors.js'
import { ClientError } from '../../../../client/client-error.js'
import { isUp, listed, type Observation } from '../../../../diagnosis/examination.js'
import { hasExtensions } from '../../../../diagnosis/suggestion.js'
import { STATUS } from '../../../../net/grpc/status.js'
import { SettingsRequest, SettingsResponse } from '../../../../wire/overviewpb.js'
import { callerOf, reasonOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'

const RUNS_ETCD = 'etcd does not report them'
const SETTINGS = {
  path: '/overviewpb.Overview/Settings',
  request: SettingsRequest,
  response: SettingsResponse,
}

type Settings = NonNullable<Observation['settings']>

/** The settings of a member, or why they are not known. */
async function settingsOf(
  session: Session,
  observation: Observation,
  timeoutMs: number,
): Promise<Settings | string> {
  const { endpoint, member, metrics } = observation
  if (!isUp(observation)) return 'no status'
  if (metrics !== undefined && !hasExtensions(observation)) return RUNS_ETCD
  try {
    const call = await callerOf(session, endpoint, { isQuiet: true })
    const { outcome, settings } = await call(SETTINGS, { memberId: member.ID }, timeoutMs)
    if (outcome !== 'ANSWERED') return 'another member responds at the endpoint'
    return new Map(settings.map(({ name, value }) => [name, value]))
  } catch (error) {
    const { status } = ClientError.from(error)
    if (status === errors.PERMISSION_DENIED.grpc) return 'they need the root role'
    return status === STATUS.UNIMPLEMENTED ? RUNS_ETCD : reasonOf(error)
  }
}

/** Adds the settings to the observations. A single member has nothing to be compared with. */
export async function withSettings(
  session: Session,
  observations: readonly Observation[],
  timeoutMs: number,
): Promise<{ observations: readonly Observation[]; unseen: readonly string[] }> {
  const started = observations.filter(({ member }) => member.name !== '')
  if (started.length < 2) return { observations, unseen: [] }
  const results = await Promise.all(started.map((one) => settingsOf(session, one, timeoutMs)))
  const reasons = new Set(results.filter((result) => typeof result === 'string'))
  return {
    observations: observations.map((observation) => {
      const settings = results[started.indexOf(observation)]
      return typeof settings === 'object' ? { ...observation, settings } : observation
    }),
    unseen: Array.from(reasons, (reason) => {
      const names = started.filter((_, at) => results[at] === reason).map(({ name }) => name)
      return `Security and backup settings of ${listed(names.sort())}: ${reason}.`
    }),
  }
}
