import type { FlagValues } from '../../../cli/flag.js'
import { contextNotice, selectContext } from '../session/context.js'
import { type Environment, variableOf } from '../session/environment.js'
import type { V2Session } from './command.js'

/** The v2 flags that select a cluster. */
const TARGET_FLAGS = ['discovery-srv', 'endpoints', 'endpoint', 'peers']

function targetsOf(global: FlagValues, environment: Environment): readonly string[] {
  const given = TARGET_FLAGS.map((flag) => global.text(flag) || environment[variableOf(flag)])
  return given.find(Boolean)?.split(',') ?? []
}

/** Supplies the settings of the selected context as variables, unless those are set. */
export function withContext(session: V2Session, command: string): V2Session {
  const { console, environment, global } = session
  const targets = targetsOf(global, environment)
  const context = selectContext(environment, environment.ETCDCTL_CONTEXT ?? '', targets)
  if (context === undefined) return session
  const { endpoints = '', cacert, cert, key, user } = context.settings
  const password = environment.ETCDCTL_PASSWORD
  const variables = {
    ETCDCTL_ENDPOINTS: targets.length > 0 ? undefined : endpoints,
    ETCDCTL_CA_FILE: cacert,
    ETCDCTL_CERT_FILE: cert,
    ETCDCTL_KEY_FILE: key,
    ETCDCTL_USERNAME: user && password ? `${user}:${password}` : user,
  }
  const unset = Object.entries(variables).filter(([name]) => !environment[name])
  console.err(contextNotice(command, context.name, targets.join(',') || endpoints))
  return { ...session, environment: { ...environment, ...Object.fromEntries(unset) } }
}
