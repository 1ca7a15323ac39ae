/** `etcd --check-config`: the steps of a start that need no data directory and no port. */
import { BackupEncoder } from '../../backup/backup-encoder.js'
import { isObjectStore, openTarget } from '../../backup/open-target.js'
import { tlsDialer } from '../../client/transport/tls.js'
import type { ServerConfig, TlsConfig } from '../../config/server-config.js'
import { failureWithOwner } from '../../platform/fs/owner-hint.js'
import type { ProcessLog } from '../../platform/log/log.js'
import { systemClock, systemEntropy } from '../../platform/system.js'
import type { Log } from '../../ports/log.js'
import { missingPasswordProblem, takeRootPassword } from '../../server/auth/root-password.js'
import { createTokens } from '../../server/auth/token-provider.js'
import { createIdentities, peerDialOptions } from '../../server/tls/identities.js'
import { exporterSettings } from '../../server/tracing/exporter-settings.js'

const FAILED_EXIT_CODE = 1

/** A generated certificate would be written to the data directory. */
const withoutAuto = (tls: TlsConfig): TlsConfig => ({ ...tls, isAuto: false })

async function checkCertificates(config: ServerConfig, log: Log): Promise<void> {
  const tls = { clientTls: withoutAuto(config.clientTls), peerTls: withoutAuto(config.peerTls) }
  const { client, peer } = await createIdentities({ ...config, ...tls }, log)
  peerDialOptions(config, peer, log)
  for (const identity of [client, peer]) {
    // A member would start, and reject every certificate.
    const problem = identity?.revocationList?.problem([])
    if (problem !== undefined) throw new Error(`cannot read the revocation list: ${problem}`)
  }
}

async function checkBackups({ backups }: ServerConfig, log: Log): Promise<void> {
  if (backups === undefined) return
  // This parses the URL and loads the SDK, but sends no request.
  if (isObjectStore(backups.location)) (await openTarget(backups.location)).close()
  const encoder = new BackupEncoder(backups)
  await encoder.checkRecipients(log).finally(() => encoder.close())
}

/** Rejects with the error that a start would report. Opens no port, and writes no file. */
export async function checkConfig(
  config: ServerConfig,
  environment: NodeJS.ProcessEnv,
  log: Log,
): Promise<void> {
  await checkCertificates(config, log)
  if (config.v2Proxy.mode !== 'off') return
  createTokens({ config, log, clock: systemClock, entropy: systemEntropy, appliedIndex: () => 0 })
  await checkBackups(config, log)
  const tracingTls = config.tracing && exporterSettings(config.tracing, environment, log).tls
  if (tracingTls !== undefined) tlsDialer(tracingTls)
  const problem = takeRootPassword(environment) ? undefined : missingPasswordProblem(environment)
  if (problem !== undefined)
    log.warn('the member will start only if authentication is already enabled', { problem })
}

/** Reports the result of `checkConfig`, and sets the exit code. */
export async function runConfigCheck(config: ServerConfig, log: ProcessLog): Promise<void> {
  try {
    await checkConfig(config, process.env, log)
    process.stdout.write('The configuration is valid.\n')
    process.exitCode = 0
  } catch (error) {
    log.warn('failed to verify flags', { error: failureWithOwner(error) })
    process.exitCode = FAILED_EXIT_CODE
  }
  log.flush()
}
