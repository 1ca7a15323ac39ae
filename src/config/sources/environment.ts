import { redactArguments } from '../../base/format/redact-arguments.js'
import { goQuote } from '../../cli/go-value.js'
import { stripQuotes } from '../../cli/strip-quotes.js'
import { environmentName, type FlagDefinition } from '../flags/flag-definition.js'
import { type FlagName, findFlag, flagsInNameOrder } from '../flags/flag-table.js'
import { directoryName, isDirectoryFlag } from './directory-name.js'
import { type Notice, notice } from './notice.js'
import type { Settings } from './settings.js'

/** Environment variables by name; one that is not set is absent or `undefined`. */
export type Environment = Readonly<Record<string, string | undefined>>

const VERSION_VARIABLE = 'ETCD_VERSION'
/** etcd requires this variable on unsupported architectures. It is accepted and ignored here. */
const ARCHITECTURE_VARIABLE = 'ETCD_UNSUPPORTED_ARCH'
const SHADOWED =
  'conflicting environment variable is shadowed by corresponding command-line flag ' +
  '(either unset environment variable or disable flag))'

/** Settings whose quotes are part of the value. */
const PASSWORDS: ReadonlySet<string> = new Set<FlagName>(['discovery-password', 'join-password'])

/** The value of the flag's variable; empty if it is not set. */
export function valueOfVariable(flag: FlagDefinition, environment: Environment): string {
  const text = environment[environmentName(flag.name)] ?? ''
  if (PASSWORDS.has(flag.name)) return text
  return isDirectoryFlag(flag) ? directoryName(text) : stripQuotes(text)
}

/** The variables of this server and of the AWS SDK that name a path or URL. */
const LOCATION_VARIABLES = [
  /^(ETCD|AWS)(_\w+)?_(DIR|FILE|URLS?|URL_S3|URI|ENDPOINTS|ADDR|ADDRESS|OUTPUTS?)$/,
  /^ETCD_(INITIAL_CLUSTER|JOIN|AUDIT_LOG|CORS|DISCOVERY(_(PROXY|SRV|CERT|KEY|CACERT))?)$/,
]
const HAS_STRAY_ENDS = /^["'\s]|["'\s]$/

/** A warning for each path or URL with quotes or spaces around it. Values may hold passwords. */
function strayCharacters(environment: Environment): readonly Notice[] {
  return Object.entries(environment).flatMap(([variable, text = '']) => {
    const isLocation = LOCATION_VARIABLES.some((pattern) => pattern.test(variable))
    if (!isLocation || !HAS_STRAY_ENDS.test(text)) return []
    const flag = flagsInNameOrder.find(({ name }) => environmentName(name) === variable)
    const used = flag === undefined ? text : valueOfVariable(flag, environment)
    if (text.endsWith('\r') && !HAS_STRAY_ENDS.test(text.slice(0, -1)))
      return notice('warn', 'environment variable ends with a carriage return', {
        'environment-variable': variable,
        effect: used.endsWith('\r') ? 'it is part of the value' : 'it was removed',
        advice:
          'convert the environment file from CRLF to LF; first rename any directory whose name ends with the carriage return',
      })
    return notice('warn', 'environment variable has quotes or spaces around its value', {
      'environment-variable': variable,
      effect: HAS_STRAY_ENDS.test(used) ? 'they are part of the value' : 'they were removed',
      advice: 'remove them; "docker run --env-file" passes quotes and spaces through',
    })
  })
}

/** The result of reading the environment. The notices must be logged in every case. */
type EnvironmentOutcome =
  | Readonly<{ kind: 'applied'; notices: readonly Notice[] }>
  | Readonly<{ kind: 'conflict'; notices: readonly Notice[] }>
  | Readonly<{ kind: 'refused'; notices: readonly Notice[]; error: string }>

/**
 * Sets each flag that is not on the command line from its environment variable. As in etcd, a
 * conflict between flag and variable is fatal, an unknown `ETCD_` variable is a warning, and of
 * several invalid values the last in flag name order is reported.
 */
export function applyEnvironment(settings: Settings, environment: Environment): EnvironmentOutcome {
  const notices = [...strayCharacters(environment)]
  const version = environment[VERSION_VARIABLE] ?? ''
  if (version !== '') {
    const fields = { key: VERSION_VARIABLE, value: version }
    notices.push(notice('warn', 'cannot set special environment variable', fields))
  }
  const known = new Set<string>([VERSION_VARIABLE, ARCHITECTURE_VARIABLE])
  const onCommandLine = flagsInNameOrder.filter(({ name }) => settings.isGiven(name))
  for (const flag of onCommandLine) {
    const variable = environmentName(flag.name)
    if (known.has(variable)) continue
    known.add(variable)
    const text = valueOfVariable(flag, environment)
    // An empty variable counts as not set, and an unread one has no effect.
    if (text === '' || flag.variable === 'unread' || settings.has(flag, text)) continue
    notices.push(notice('fatal', SHADOWED, { 'environment-variable': variable }))
    return { kind: 'conflict', notices }
  }
  let error: string | undefined
  for (const flag of flagsInNameOrder) {
    const variable = environmentName(flag.name)
    const text = valueOfVariable(flag, environment)
    if (text === '' || known.has(variable) || flag.variable === 'unread') continue
    if (isReplaced(settings, flag, environment)) continue
    const reason = settings.setText(flag, text)
    if (reason !== undefined && flag.variable === 'lenient') continue
    known.add(variable)
    if (reason !== undefined) {
      error = `invalid value ${goQuote(text)} for ${variable}: ${reason}`
      continue
    }
    const [, shown = ''] = redactArguments([`--${flag.name}`, text])
    const fields = { 'variable-name': variable, 'variable-value': shown }
    notices.push(notice('info', 'recognized and used environment variable', fields))
  }
  notices.push(...unknownVariables(environment, known))
  return error === undefined ? { kind: 'applied', notices } : { kind: 'refused', notices, error }
}

/** The setting that replaced this one. If both variables are set, the newer one wins. */
const successorOf = ({ successor = '' }: FlagDefinition): FlagDefinition | undefined =>
  findFlag(successor)

function isReplaced(settings: Settings, flag: FlagDefinition, environment: Environment): boolean {
  const newer = successorOf(flag)
  // --feature-gates holds many settings; `applyDeprecatedFlags` checks whether this is one of them.
  if (newer === undefined || newer.kind === 'gates') return false
  return settings.isGiven(newer.name) || valueOfVariable(newer, environment) !== ''
}

/** The root password, as etcd container images accept it. The server reads these elsewhere. */
const PASSWORD_VARIABLES = ['ETCD_ROOT_PASSWORD', 'ETCD_ROOT_PASSWORD_FILE']

/** The variables that Kubernetes sets in each pod for each Service of its namespace. */
const SERVICE_LINK =
  /^(.+?)_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT(?:_\d+_(?:TCP|UDP|SCTP)(?:_[A-Z]+)?)?)$/

/** Whether Kubernetes set this variable for a Service with a name such as `etcd-client`. */
function isServiceLink(variable: string, environment: Environment): boolean {
  const [, service] = SERVICE_LINK.exec(variable) ?? []
  return service !== undefined && environment[`${service}_SERVICE_HOST`] !== undefined
}

/** A warning for each unused `ETCD_` variable, naming its replacement if there is one. */
function unknownVariables(environment: Environment, known: ReadonlySet<string>): readonly Notice[] {
  const notices: Notice[] = []
  for (const [variable, text] of Object.entries(environment)) {
    if (text === undefined || known.has(variable) || !variable.startsWith('ETCD_')) continue
    if (PASSWORD_VARIABLES.includes(variable) || isServiceLink(variable, environment)) continue
    const flag = flagsInNameOrder.find(({ name }) => environmentName(name) === variable)
    const newer = flag === undefined ? undefined : successorOf(flag)
    const fields = {
      // Only the flags of old etcd versions are known to hold no password.
      'environment-variable': `${variable}=${flag === undefined ? '***' : text}`,
      ...(newer === undefined ? {} : { 'replaced-by': environmentName(newer.name) }),
    }
    notices.push(notice('warn', 'unrecognized environment variable', fields))
  }
  return notices
}
