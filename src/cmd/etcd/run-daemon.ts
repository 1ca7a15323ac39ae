import { Metrics } from '../../api/ops/metrics.js'
import { failureText } from '../../base/failure-text.js'
import { InvariantViolation } from '../../base/invariant.js'
import type { ServerConfig } from '../../config/server-config.js'
import { startOrRejoin } from '../../join/rejoin.js'
import { installFailpoints } from '../../platform/failpoint-server.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { failureWithOwner } from '../../platform/fs/owner-hint.js'
import type { ProcessLog } from '../../platform/log/log.js'
import { missingPasswordProblem, takeRootPassword } from '../../server/auth/root-password.js'
import { assertDataIsObsolete } from '../../server/bootstrap/forced-takeover.js'
import {
  type DataDirectoryKind,
  identifyDataDirectory,
  removeEmptyMemberDirectory,
  UnlistableDirectoryError,
} from '../../server/datadir/data-directory.js'
import { EtcdServer } from '../../server/etcd-server.js'
import { callOptions } from '../../server/startup/phases.js'
import { createIdentities } from '../../server/tls/identities.js'
import { withHealthSocket } from './health-socket.js'
import { logNotices } from './open-log.js'
import { exitOnUncaughtErrors, stopOnSignals } from './process-exit.js'
import { proxyFallback, shouldFallBackToProxy, startFailure } from './start-failure.js'
import { printStartupSummary } from './startup-summary.js'
import { notifySystemd } from './systemd.js'
import { initialPeerUrls, startV2Proxy } from './v2-proxy-command.js'

const FAILED_EXIT_CODE = 1
/** The permission bits of group and others. */
const OTHERS = 0o077

/** Runs a member or a proxy until the process exits. */
export async function runDaemon(config: ServerConfig, log: ProcessLog): Promise<void> {
  exitOnUncaughtErrors(log)
  try {
    await installFailpoints(process.env)
  } catch (error) {
    process.stdout.write(`${failureText(error)}\n`)
    log.fatal('failed to install failpoints', { error: failureText(error) })
    log.flush()
    process.exit(FAILED_EXIT_CODE)
  }
  // LevelDB creates files with the default mode. The server log's files are already open.
  process.umask(process.umask() | OTHERS)
  const kind = directoryKind(config, log)
  try {
    await serve(config, kind, log)
  } catch (error) {
    if (error instanceof InvariantViolation) throw error
    logNotices(log, startFailure(error, config))
    log.flush()
    process.exit(FAILED_EXIT_CODE)
  }
  notifySystemd(log)
}

/** Exits if the directory cannot be read or holds both member and proxy data. */
function directoryKind({ dataDir }: ServerConfig, log: ProcessLog): DataDirectoryKind {
  try {
    return identifyDataDirectory(nodeDisk, dataDir, log)
  } catch (error) {
    const text = failureWithOwner(error)
    if (error instanceof UnlistableDirectoryError)
      log.fatal('failed to list data directory', { dir: dataDir, error: text })
    else log.fatal(text)
    log.flush()
    process.exit(FAILED_EXIT_CODE)
  }
}

/** Runs as member or proxy according to the data directory, or to the flags if it is empty. */
async function serve(
  config: ServerConfig,
  kind: DataDirectoryKind,
  log: ProcessLog,
): Promise<void> {
  if (kind === 'proxy' || (kind === 'empty' && config.v2Proxy.mode !== 'off')) {
    await serveAsProxy(config, log)
    return
  }
  try {
    await serveAsMember(config, kind, log)
  } catch (error) {
    if (kind !== 'empty' || !shouldFallBackToProxy(error, config)) throw error
    logNotices(log, proxyFallback(error))
    removeEmptyMemberDirectory(config.dataDir)
    await serveAsProxy(config, log)
  }
}

async function serveAsProxy(config: ServerConfig, log: ProcessLog): Promise<void> {
  const findPeerUrls = (): Promise<readonly string[]> => initialPeerUrls(config, log)
  const proxy = await startV2Proxy({ config, log, findPeerUrls })
  stopOnSignals(() => proxy.stop(), log)
}

async function serveAsMember(
  config: ServerConfig,
  kind: DataDirectoryKind,
  log: ProcessLog,
): Promise<void> {
  let server: EtcdServer | undefined
  const metrics = new Metrics()
  metrics.onScrape(() => {
    for (const [output, lines] of log.lostLines()) {
      metrics.set('etcd_server_log_lines_lost_total', lines, { output })
    }
  })
  const served = withHealthSocket(config, process.env)
  const rootPassword = takeRootPassword(process.env)
  const noAuthError = rootPassword === undefined ? missingPasswordProblem(process.env) : undefined
  // A new cluster fails before it creates any data.
  const isNewCluster = kind === 'empty' && config.initialClusterState === 'new'
  if (noAuthError !== undefined && isNewCluster) throw new Error(noAuthError)
  const auth = { rootPassword, noAuthError }
  server = await startOrRejoin({
    config,
    log,
    disk: nodeDisk,
    onEnd: (reason, message) => void end(server, log, reason, message),
    assertDataIsObsolete: async () => {
      const identities = await createIdentities(config, log)
      await assertDataIsObsolete(config, callOptions({ config, identities, log }))
    },
    start: (onEnd) =>
      EtcdServer.start({ config: served, log, metrics, ...auth, isAlone: true, onEnd }),
  })
  const started = server
  stopOnSignals(() => started.stop(), log)
  log.flush()
  printStartupSummary(config, started.clientUrls)
}

async function end(
  server: EtcdServer | undefined,
  log: ProcessLog,
  reason: 'failed' | 'removed',
  message: string,
): Promise<void> {
  if (reason === 'failed') {
    log.fatal(message)
    log.flush()
    process.exit(FAILED_EXIT_CODE)
  }
  log.warn('server error', { error: message })
  log.warn('data-dir used by this member must be removed')
  // During startup, exit before the rejected start is reported as a failure.
  if (server !== undefined) await server.stop()
  log.flush()
  process.exit(0)
}
