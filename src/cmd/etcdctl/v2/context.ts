import type { FlagValues } from '../../../cli/flag.js'
import { contextNotice, selectContext } from '../session/context.js'
import {
  type Override,
  reportOverrides,
  settingOverride,
  targetOverride,
} from '../session/context-overrides.js'
import { type Environment, variableOf } from '../session/environment.js'
import type { V2Session } from './command.js'

/** The v2 flags that select a cluster. */
const TARGET_FLAGS = ['discovery-srv', 'endpoints', 'endpoint', 'peers']

/** The endpoints or discovery domain that the user gave, and the variable that they come from. */
function targetsOf(
  global: FlagValues,
  environment: Environment,
): { readonly targets: readonly string[]; readonly variable?: string } {
  for (const flag of TARGET_FLAGS) {
    if (global.text(flag) !== '') return { targets: global.text(flag).split(',') }
    const variable = variableOf(flag)
    const text = environment[variable]
    if (text) return { targets: text.split(','), variable }
  }
  return { targets: [] }
}

/** Supplies the settings of the selected context as variables, unless those are set. */
export async function withContext(session: V2Session, command: string): Promise<V2Session> {
  const { console, environment, global } = session
  const { targets, variable } = targetsOf(global, environment)
  const name = environment.ETCDCTL_CONTEXT ?? ''
  const selected = variable === undefined ? undefined : selectContext(environment, name, [])
  const ofTarget = selected === undefined ? [] : targetOverride(selected, variable ?? '', targets)
  await reportOverrides(console, command, ofTarget)
  const context = selectContext(environment, name, targets)
  if (context === undefined) return session
  const { endpoints = '', cacert, cert, key, user } = context.settings
  const password = environment.ETCDCTL_PASSWORD
  const settings = [
    ['ETCDCTL_ENDPOINTS', 'endpoints', targets.length > 0 ? undefined : endpoints],
    ['ETCDCTL_CA_FILE', 'cacert', cacert],
    ['ETCDCTL_CERT_FILE', 'cert', cert],
    ['ETCDCTL_KEY_FILE', 'key', key],
    ['ETCDCTL_USERNAME', 'user', user && password ? `${user}:${password}` : user],
  ] as const
  const variables: Record<string, string | undefined> = { ...environment }
  const overrides: Override[] = []
  for (const [own, flag, text] of settings) {
    if (!environment[own]) variables[own] = text
    else if (text !== undefined && text !== environment[own])
      overrides.push(settingOverride(context, own, flag))
  }
  if (ofTarget.length === 0) {
    await reportOverrides(console, command, overrides)
    console.err(contextNotice(command, context.name, targets.join(',') || endpoints))
  }
  return { ...session, environment: variables }
}
