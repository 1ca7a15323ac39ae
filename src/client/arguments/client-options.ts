import type { ClientOptions } from '../client.js'
import type { ClientTls } from '../transport/tls.js'
import { checkOptions, warnOnce } from './options.js'
import { invalid, isRecord, toFlag, toNumber, toSignal } from './values.js'

const NUMBERS = [
  'dialTimeoutMs',
  'keepAliveTimeMs',
  'keepAliveTimeoutMs',
  'requestBytesMax',
  'responseBytesMax',
] as const
const CREDENTIALS = ['user', 'password', 'token'] as const
const OPTIONS = [
  'endpoints',
  'namespace',
  'timeoutMs',
  'tls',
  ...CREDENTIALS,
  ...NUMBERS,
  'keepAliveWhenIdle',
  'autoSyncIntervalMs',
  'transport',
  'signal',
  'log',
]
const TLS_FILES = ['caFile', 'certFile', 'keyFile'] as const
const TLS_DATA = ['ca', 'cert', 'key'] as const
const TLS_OPTIONS = [...TLS_FILES, ...TLS_DATA, 'skipVerify', 'serverName']
const EXAMPLE = "connect({ endpoints: ['http://127.0.0.1:2379'] })"

/** Throws a TypeError unless the value is a string or an array of strings. */
export function checkEndpoints(value: unknown, what: string): void {
  for (const one of Array.isArray(value) ? value : [value]) {
    if (typeof one !== 'string') throw invalid(what, 'a string or an array of strings', one)
  }
}

/** An optional string. The message does not show the value, which may be a secret. */
function toOptionalString(value: unknown, what: string): string | undefined {
  if (value === undefined || value === null) return undefined
  if (typeof value === 'string') return value
  throw new TypeError(`${what} must be a string, but its type is ${typeof value}`)
}

function checkMethods(value: unknown, what: string, methods: readonly string[]): void {
  if (value === undefined || value === null) return
  if (methods.every((name) => typeof Reflect.get(Object(value), name) === 'function')) return
  throw invalid(
    what,
    `an object that has ${methods.map((name) => `${name}()`).join(' and ')}`,
    value,
  )
}

function toTls(value: unknown): ClientTls | undefined {
  if (value === undefined || value === null || value === false) return undefined
  if (value === true) return {}
  if (!isRecord(value))
    throw invalid('connect(): tls', "an object, such as { caFile: 'ca.pem' }", value)
  checkOptions('connect(): tls', value, TLS_OPTIONS)
  const file = TLS_FILES.find((name) => value[name] !== undefined)
  const data = TLS_DATA.find((name) => value[name] !== undefined)
  if (file !== undefined && data !== undefined)
    warnOnce(`connect(): tls.${file} is ignored because tls.${data} is set. Use files or PEM data.`)
  return {
    ...value,
    skipVerify: toFlag(value.skipVerify, 'connect(): tls.skipVerify'),
    serverName: toOptionalString(value.serverName, 'connect(): tls.serverName'),
  }
}

/** Checks the options of `connect`. Throws a TypeError if one is malformed. */
export function toClientOptions(options: ClientOptions): ClientOptions {
  // A string is not shown, because a URL may contain a password.
  if (typeof options !== 'object' || options === null || Array.isArray(options))
    throw new TypeError(`connect() takes an object of options: ${EXAMPLE}`)
  checkOptions('connect()', options, OPTIONS)
  const endpoints = options.endpoints ?? []
  checkEndpoints(endpoints, 'connect(): endpoints')
  checkMethods(options.transport, 'connect(): transport', ['unary', 'stream'])
  checkMethods(options.log, 'connect(): log', ['warn'])
  const transport = options.transport ?? undefined
  if (transport === undefined && endpoints.length === 0)
    throw new TypeError(`etcdclient: no available endpoints. Use ${EXAMPLE}.`)
  const user = toOptionalString(options.user, 'connect(): user')
  const token = toOptionalString(options.token, 'connect(): token')
  const password =
    typeof options.password === 'function'
      ? options.password
      : toOptionalString(options.password, 'connect(): password')
  if (Boolean(user) !== Boolean(password))
    warnOnce('connect(): the client does not log in unless both user and password are set')
  const numbers = NUMBERS.map((name) => {
    const value = options[name] ?? undefined
    return [name, value === undefined ? undefined : toNumber(value, `connect(): ${name}`)]
  })
  return {
    ...Object.fromEntries(numbers),
    endpoints,
    transport,
    user,
    password,
    token,
    tls: toTls(options.tls),
    keepAliveWhenIdle: toFlag(options.keepAliveWhenIdle, 'connect(): keepAliveWhenIdle'),
    signal: toSignal(options.signal, 'connect(): signal'),
    log: options.log ?? undefined,
  }
}
