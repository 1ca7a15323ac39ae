import type { Command } from '../../../cli/command.js'
import { type FlagValues, switchFlag, textFlag } from '../../../cli/flag.js'
import { parseSubCommand } from '../../../cli/sub-command.js'
import { parseDialUrl } from '../../../net/peer/http/dial-url.js'
import { readPem } from '../../../platform/tls/pem-files.js'

/** TLS files and user for one of the two clusters. */
export interface Credentials {
  readonly tls: Readonly<{ ca?: Buffer; cert?: Buffer; key?: Buffer }>
  readonly user: Readonly<{ name: string; password: string }> | undefined
}

export interface MigrateOptions {
  /** Client URLs of members that serve the v2 API. */
  readonly from: readonly string[]
  /** Client URLs of members that serve the v3 API. */
  readonly to: readonly string[]
  /** A path in the v2 tree, without a trailing slash unless it is `/`. */
  readonly prefix: string
  readonly strip: boolean
  readonly isDryRun: boolean
  readonly overwrites: boolean
  readonly follows: boolean
  /** Print commands that create users and roles instead of copying keys. */
  readonly printsUsers: boolean
  readonly statePath: string | undefined
  readonly fromCredentials: Credentials
  readonly toCredentials: Credentials
}

/** Exits with a message: the help, or a usage error. */
export class UsageExit extends Error {
  override readonly name = 'UsageExit'
  readonly exitCode: number

  constructor(text: string, exitCode: number) {
    super(text)
    this.exitCode = exitCode
  }
}

const USAGE_EXIT_CODE = 2

function urlsOf(flag: string, given: string): readonly string[] {
  const urls = given.split(',').map((text) => text.trim())
  return urls.map((text) => {
    const whole = text.includes('://') ? text : `http://${text}`
    const url = parseDialUrl(whole)
    const isFit =
      url.problem === undefined && /^https?:$/.test(url.protocol) && /^\/?$/.test(url.pathname)
    if (!isFit)
      throw new UsageExit(`--${flag}: "${text}" is not an http or https URL`, USAGE_EXIT_CODE)
    return whole.replace(/^([^/]*\/\/)(?:[^/?#]*@)?([^/?#]*).*$/s, '$1$2')
  })
}

function prefixOf(given: string): string {
  const parts = given.split('/').filter((part) => part !== '')
  if (parts.includes('.') || parts.includes('..')) {
    throw new UsageExit(`--prefix: "${given}" is not a valid key path`, USAGE_EXIT_CODE)
  }
  return `/${parts.join('/')}`
}

function userOf(flag: string, given: string | undefined): Credentials['user'] {
  if (given === undefined) return undefined
  const colon = given.indexOf(':')
  if (colon <= 0) throw new UsageExit(`--${flag} takes NAME:PASSWORD`, USAGE_EXIT_CODE)
  return { name: given.slice(0, colon), password: given.slice(colon + 1) }
}

/** `etcd migrate-v2`. */
export const migrateCommand: Command<true> = {
  use: 'migrate-v2 --from URLS --to URLS',
  short: 'copy keys of the v2 API into keys of the v3 API',
  takesNoArguments: true,
  run: true,
  flags: [
    textFlag('from', 'client `URLS` of members that serve the v2 API'),
    textFlag('to', 'client `URLS` of members that serve the v3 API; may be the same members'),
    textFlag('prefix', 'v2 path to copy', '/'),
    switchFlag('strip', 'remove the prefix from the v3 keys'),
    switchFlag('dry-run', 'show what would be copied, without writing anything'),
    textFlag('state', 'record progress in `FILE`, and resume from it after an interruption'),
    switchFlag('follow', 'keep copying changes until interrupted'),
    switchFlag(
      'users',
      'print commands that create the v2 users and roles in v3; copies nothing, and needs no ' +
        '--to',
    ),
    switchFlag(
      'overwrite',
      'write even if the target has keys under the prefix that this migration did not write',
    ),
    textFlag('cacert', 'CA `FILE` for source and target, PEM'),
    textFlag('cert', 'client certificate `FILE` for source and target, PEM'),
    textFlag('key', 'client key `FILE`, PEM'),
    textFlag('from-user', '`NAME:PASSWORD` for the source cluster'),
    textFlag('to-user', '`NAME:PASSWORD` for the target cluster'),
  ],
}

function read(argv: readonly string[]): FlagValues {
  const outcome = parseSubCommand(migrateCommand, argv)
  if (outcome.kind === 'run') return outcome.values
  const { stdout, stderr, exitCode } = outcome
  throw new UsageExit(stdout + stderr, exitCode === 0 ? 0 : USAGE_EXIT_CODE)
}

/** Parses the arguments after `migrate-v2`. Throws a UsageExit for help and for usage errors. */
export function parseMigrateOptions(argv: readonly string[]): MigrateOptions {
  const values = read(argv)
  const given = (name: string) => (values.isGiven(name) ? values.text(name) : undefined)
  const [from, to] = [given('from'), given('to')]
  if (from === undefined || (to === undefined && !values.isOn('users'))) {
    throw new UsageExit('--from and --to are needed: see etcd migrate-v2 --help', USAGE_EXIT_CODE)
  }
  const [cacert, cert, key] = [given('cacert'), given('cert'), given('key')]
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageExit('--cert and --key must be given together', USAGE_EXIT_CODE)
  }
  const tls = {
    ...(cacert === undefined ? {} : { ca: Buffer.from(readPem(cacert)) }),
    ...(cert === undefined ? {} : { cert: Buffer.from(readPem(cert)) }),
    ...(key === undefined ? {} : { key: Buffer.from(readPem(key)) }),
  }
  return {
    from: urlsOf('from', from),
    to: to === undefined ? [] : urlsOf('to', to),
    prefix: prefixOf(values.text('prefix')),
    strip: values.isOn('strip'),
    isDryRun: values.isOn('dry-run'),
    overwrites: values.isOn('overwrite'),
    follows: values.isOn('follow'),
    printsUsers: values.isOn('users'),
    statePath: given('state'),
    fromCredentials: { tls, user: userOf('from-user', given('from-user')) },
    toCredentials: { tls, user: userOf('to-user', given('to-user')) },
  }
}
