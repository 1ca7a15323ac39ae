import { isError } from '../base/any-realm.js'
import { redactArguments } from '../base/format/redact-arguments.js'
import { GIT_SHA, RELEASE_LINE, SERVER_VERSION } from '../base/version.js'
import { goQuote } from '../cli/go-value.js'
import { stripQuotes } from '../cli/strip-quotes.js'
import { yamlPath } from './flags/flag-definition.js'
import { findFlag } from './flags/flag-table.js'
import { goPlatform } from './go-platform.js'
import { flagsText, usageText } from './help.js'
import { flagErrorHint } from './hints/flag-error-hint.js'
import { offendingFlag } from './hints/offending-flag.js'
import { startHint, valueHint } from './hints/start-hint.js'
import { missingProtection } from './protection/missing-protection.js'
import {
  fileRequests,
  flagRequests,
  type ProtectionRequest,
  variableRequests,
} from './protection/requests.js'
import { buildConfig, type ServerConfig } from './server-config.js'
import { readNotices, runNotices } from './setting-notices.js'
import { parseCommandLine } from './sources/command-line.js'
import { applyConfigFile, type InvalidValue } from './sources/config-file.js'
import { applyDefaultHost, type DetectHost } from './sources/default-host.js'
import { applyDeprecatedFlags } from './sources/deprecated-flags.js'
import { applyEnvironment, type Environment } from './sources/environment.js'
import { ignoredDataProblem, ignoredSourceNotices } from './sources/ignored-sources.js'
import { applyLegacyAddresses } from './sources/legacy-addresses.js'
import { type Notice, notice } from './sources/notice.js'
import { Settings } from './sources/settings.js'
import { ignoredSettingsNotice, unsupportedSettings } from './unsupported-settings.js'
import { ADVERTISE_CLIENT_MISSING, startProblem, verifySettings } from './verify-settings.js'
import { decodeConfigText } from './yaml/decode-file.js'

/** What the process is to do after reading its configuration. */
export type ConfigOutcome =
  /** Log the notices and serve, or with `isCheckOnly` check the configuration's files and exit. */
  | Readonly<{
      kind: 'run'
      config: ServerConfig
      notices: readonly Notice[]
      isCheckOnly: boolean
    }>
  /** Print and exit. Nothing is logged. */
  | Readonly<{ kind: 'print'; stdout: string; stderr: string; exitCode: number }>
  /** Log the notices, print `stderr` if present, and exit. */
  | Readonly<{ kind: 'refuse'; notices: readonly Notice[]; stderr?: string; exitCode: number }>

/** Reads a file; throws what Node's fs throws. */
type ReadFile = (path: string) => string | Uint8Array

/** etcd's four lines of `--version`, which scripts parse, and the release. */
function versionText(): string {
  const { version, system, architecture } = goPlatform
  return [
    `etcd Version: ${SERVER_VERSION}`,
    `Git SHA: ${GIT_SHA}`,
    `Go Version: ${version}`,
    `Go OS/Arch: ${system}/${architecture}`,
    RELEASE_LINE,
    '',
  ].join('\n')
}

/** Requested help goes entirely to standard output, so that it can be searched and paged. */
const helpOutcome = (): ConfigOutcome => ({
  kind: 'print',
  stdout: `${usageText}\n${flagsText()}`,
  stderr: '',
  exitCode: 0,
})

/** Log fields for an error: the message, the offending flag if the message omits it, and a hint. */
function failureFields(error: string): Notice['fields'] {
  const [flag, hint] = [offendingFlag(error), startHint(error)]
  return { error, ...(flag === undefined ? {} : { flag }), ...(hint === undefined ? {} : { hint }) }
}

/** The lines that etcd logs for a failed start. The messages are the same for every error. */
export function startFailureNotices(error: string): readonly Notice[] {
  const fields = failureFields(error)
  const { hint } = fields
  return [
    notice('warn', 'failed to start etcd', fields),
    // Repeat the hint: most people read only the last line, which always blames discovery.
    notice('fatal', 'discovery failed', hint === undefined ? { error } : { error, hint }),
  ]
}

function verifyFailureNotices(error: string): readonly Notice[] {
  const failed = notice('warn', 'failed to verify flags', failureFields(error))
  if (error !== ADVERTISE_CLIENT_MISSING) return [failed]
  return [failed, notice('warn', 'advertise client URLs are not set', { error })]
}

/** The file error, worded as in Go. */
function fileProblem(path: string, thrown: unknown): string {
  const code = isError(thrown) && 'code' in thrown ? thrown.code : undefined
  switch (code) {
    case 'ENOENT':
      return `open ${path}: no such file or directory`
    case 'EACCES':
      return `open ${path}: permission denied`
    case 'EISDIR':
      return `read ${path}: is a directory`
    default:
      return `open ${path}: ${isError(thrown) ? thrown.message : String(thrown)}`
  }
}

/** Discovery and `--join` replace the default single-member `--initial-cluster`. */
function clearInitialCluster(settings: Settings): void {
  const flag = findFlag('initial-cluster')
  const isDefault =
    settings.source === 'file'
      ? flag !== undefined && !settings.isChanged(flag)
      : !settings.isGiven('initial-cluster')
  const hasDiscovery =
    settings.get('join').length > 0 ||
    settings.get('discovery') !== '' ||
    settings.get('discovery-srv') !== '' ||
    settings.get('discovery-srv-name') !== '' ||
    settings.get('discovery-endpoints').length > 0
  if (isDefault && hasDiscovery && flag !== undefined) settings.set(flag, '')
}

/** What is known before the variables or the file are applied. */
interface Invocation {
  readonly commandLine: Settings
  readonly environment: Environment
  readonly detectHost: DetectHost
  /** The log line with the command-line arguments. */
  readonly running: Notice
  /** The protections that any source asks for. */
  readonly requests: readonly ProtectionRequest[]
}

interface Start extends Invocation {
  readonly settings: Settings
  /** To be logged before anything else. */
  readonly first: readonly Notice[]
  /** To be logged once the settings have passed validation. */
  readonly loaded: readonly Notice[]
}

/** Validates the settings: etcd's checks first, then those for protections and features. */
function conclude(start: Start): ConfigOutcome {
  const { settings, running, loaded } = start
  const first = [...start.first, ...readNotices(settings)]
  const refuse = (why: readonly Notice[]): ConfigOutcome => ({
    kind: 'refuse',
    notices: [...first, running, ...why],
    exitCode: 1,
  })
  const refuseStart = (why: readonly Notice[]): ConfigOutcome => ({
    kind: 'refuse',
    notices: [...first, ...loaded, running, ...why],
    exitCode: 1,
  })
  const legacy = applyLegacyAddresses(settings)
  if (legacy !== undefined) return refuse(verifyFailureNotices(legacy))
  const renamed = applyDeprecatedFlags(settings)
  if (typeof renamed === 'string') return refuse(verifyFailureNotices(renamed))
  clearInitialCluster(settings)
  const problem = verifySettings(settings)
  if (problem?.kind === 'panic') {
    const stderr = `panic: ${problem.text}\n${startHint(problem.text) ?? ''}\n`
    return { kind: 'refuse', notices: first, stderr, exitCode: 2 }
  }
  if (problem !== undefined) return refuse(verifyFailureNotices(problem.text))
  const unprotected = missingProtection(start.requests, settings)
  if (unprotected !== undefined) return refuse(verifyFailureNotices(unprotected))
  const hostNotices = applyDefaultHost(settings, start.detectHost)
  const startError = startProblem(settings)
  if (startError !== undefined) return refuseStart(startFailureNotices(startError))
  const { warned, refused } = unsupportedSettings(settings)
  if (refused.length > 0) return refuseStart(verifyFailureNotices(refused.join('; ')))
  const unmet = warned.length === 0 ? [] : [ignoredSettingsNotice(warned)]
  const config = buildConfig(settings)
  const notices = [
    ...first,
    ...loaded,
    running,
    ...hostNotices,
    ...renamed,
    ...unmet,
    ...runNotices(settings, config),
  ]
  return { kind: 'run', config, notices, isCheckOnly: start.commandLine.get('check-config') }
}

/** etcd's error names only Go types. This names the value, and gives the advice of the flag. */
function invalidValueHint({ flag, text }: InvalidValue): string {
  const problem = `invalid value ${goQuote(text)} for ${yamlPath(flag)?.join('.')}`
  const advice = valueHint(flag, text)
  return advice === undefined ? problem : `${problem}; ${advice}`
}

function parseFile(path: string, readFile: ReadFile, invocation: Invocation): ConfigOutcome {
  const { commandLine, environment, running } = invocation
  const refuse = (error: string): ConfigOutcome => ({
    kind: 'refuse',
    notices: [running, ...verifyFailureNotices(error)],
    exitCode: 1,
  })
  let file: string | Uint8Array
  try {
    file = readFile(path)
  } catch (thrown) {
    return refuse(fileProblem(path, thrown))
  }
  const decoded = decodeConfigText(file)
  if (decoded.kind === 'refused') {
    return refuse(`error converting YAML to JSON: yaml: ${decoded.reason}`)
  }
  const settings = new Settings('file')
  const read = applyConfigFile(decoded.value, settings)
  switch (read.kind) {
    case 'refused': {
      if (read.invalid === undefined) return refuse(read.error)
      const fields = { error: read.error, hint: invalidValueHint(read.invalid) }
      const failed = notice('warn', 'failed to verify flags', fields)
      return { kind: 'refuse', notices: [running, failed], exitCode: 1 }
    }
    case 'exit':
      return { kind: 'refuse', notices: [], stderr: read.stderr, exitCode: read.exitCode }
    case 'applied': {
      const hiddenData = ignoredDataProblem(settings, commandLine, environment)
      if (hiddenData !== undefined) return refuse(hiddenData)
      const message =
        'loaded server configuration, other configuration command line flags and ' +
        'environment variables will be ignored if provided'
      const unknown = read.unknownKeys.map((key) =>
        notice('warn', 'unrecognized key in the configuration file', { path, key }),
      )
      const ignored = ignoredSourceNotices(settings, commandLine, environment)
      const loaded = [notice('info', message, { path }), ...unknown, ...ignored]
      const requests = [...invocation.requests, ...fileRequests(read.file)]
      return conclude({ ...invocation, requests, settings, first: [], loaded })
    }
  }
}

/**
 * Reads the server configuration from the command line and environment, or from a YAML file
 * instead. Logs and prints nothing: the outcome says what to do, with etcd's messages in etcd's
 * order. `argv` excludes the program name and any subcommand. `detectHost` finds the address to
 * advertise when the listeners bind 0.0.0.0.
 */
export function parseServerConfig(
  argv: readonly string[],
  environment: Environment,
  readFile: ReadFile,
  detectHost: DetectHost = () => undefined,
): ConfigOutcome {
  if (argv.length === 1 && argv[0] === 'help') return helpOutcome()
  const isVersionAsked = argv.length === 1 && argv[0] === 'version'
  const settings = new Settings('command-line')
  const line = parseCommandLine(isVersionAsked ? ['--version'] : argv, settings)
  const running = notice('info', 'Running: ', { args: redactArguments(['etcd', ...argv]) })
  const refuse = (notices: readonly Notice[]): ConfigOutcome => ({
    kind: 'refuse',
    notices,
    exitCode: 1,
  })
  switch (line.kind) {
    case 'help':
      return helpOutcome()
    case 'refused': {
      const stderr = `${line.message}\n${usageText}\n${flagErrorHint(line.message)}`
      return { kind: 'print', stdout: '', stderr, exitCode: 2 }
    }
    case 'parsed': {
      const [word] = line.words
      if (word === undefined) break
      return refuse([running, ...verifyFailureNotices(`${goQuote(word)} is not a valid flag`)])
    }
  }
  if (settings.get('version')) {
    return { kind: 'print', stdout: versionText(), stderr: '', exitCode: 0 }
  }
  const path = settings.get('config-file') || stripQuotes(environment.ETCD_CONFIG_FILE ?? '')
  const requests = [...flagRequests(settings), ...variableRequests(environment)]
  const invocation = { commandLine: settings, environment, detectHost, running, requests }
  if (path !== '') return parseFile(path, readFile, invocation)
  const read = applyEnvironment(settings, environment)
  switch (read.kind) {
    case 'conflict':
      return refuse(read.notices)
    case 'refused':
      return refuse([...read.notices, running, ...verifyFailureNotices(read.error)])
    case 'applied':
      return conclude({ ...invocation, settings, first: read.notices, loaded: [] })
  }
}
