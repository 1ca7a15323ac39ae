import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { isError } from '../../base/any-realm.js'
import { failureText } from '../../base/failure-text.js'
import { redactArguments } from '../../base/format/redact-arguments.js'
import { parseServerConfig } from '../../config/parse-config.js'
import { createDiscoveryService } from '../../discovery/discovery-service.js'
import { KeysUpstream } from '../../discovery/keys-upstream.js'
import { parseServiceFlags, type ServiceFlags } from '../../discovery/service-flags.js'
import { parseDialUrl } from '../../net/peer/http/dial-url.js'
import { readPasswordFile } from '../../platform/fs/text-file.js'
import { createLog, type ProcessLog } from '../../platform/log/log.js'
import { readPemForOpenssl } from '../../platform/tls/pem-files.js'
import { EtcdServer } from '../../server/etcd-server.js'
import { bindError } from '../../server/listeners/bind.js'
import { exitOnUncaughtErrors, printOutcome, stopOnSignals } from './process-exit.js'
import { notifySystemd } from './systemd.js'

const TOKEN_BYTES = 16
const FAILED_EXIT_CODE = 1

/** Starts the embedded single-member cluster that stores the tokens when `--etcd` is not given. */
async function startMember(flags: ServiceFlags, log: ProcessLog): Promise<EtcdServer> {
  const { dataDir, listenClientUrl: client, listenPeerUrl: peer } = flags
  const name = 'discovery'
  const outcome = parseServerConfig(
    [
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--initial-cluster=${name}=${peer}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
    ],
    {},
    (path) => readFileSync(path, 'utf8'),
  )
  if (outcome.kind !== 'run') {
    const why = outcome.kind === 'refuse' ? outcome.notices.at(-1)?.fields.error : outcome.stderr
    throw new Error(String(why ?? 'cannot configure the embedded member'))
  }
  return EtcdServer.start({
    config: outcome.config,
    log,
    onEnd: (_reason, message) => {
      log.fatal('the embedded member of the discovery service stopped', { error: message })
      log.flush()
      process.exit(FAILED_EXIT_CODE)
    },
  })
}

const given = (file: string): string | undefined =>
  file === '' ? undefined : readPemForOpenssl(file)

function upstreamOf(flags: ServiceFlags): KeysUpstream {
  if (flags.members.length === 0) return new KeysUpstream([parseDialUrl(flags.listenClientUrl)])
  const { caFile, clientCertFile: certFile, clientKeyFile: keyFile } = flags
  return new KeysUpstream(flags.members, { caFile, certFile, keyFile })
}

async function serve(flags: ServiceFlags, log: ProcessLog): Promise<void> {
  const upstream = upstreamOf(flags)
  const [cert, key] = [given(flags.certFile), given(flags.keyFile)]
  const app = createDiscoveryService({
    upstream,
    credentials:
      flags.user === '' ? undefined : `${flags.user}:${readPasswordFile(flags.passwordFile)}`,
    urlPrefix: flags.urlPrefix,
    createToken: () => randomBytes(TOKEN_BYTES).toString('hex'),
    log,
    ...(cert === undefined || key === undefined ? {} : { server: createServer({ cert, key }) }),
  })
  const member = flags.members.length === 0 ? await startMember(flags, log) : undefined
  const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(flags.address) ?? []
  const bare = host.replace(/^\[|\]$/g, '')
  try {
    await app.listen({ port: Number(port), ...(bare === '' ? { host: '::' } : { host: bare }) })
  } catch (error) {
    await member?.stop()
    const place = { kind: 'tcp', host, port: Number(port) } as const
    throw isError(error) ? bindError(place, error) : error
  }
  log.info('serving discovery', {
    address: flags.address,
    etcd:
      flags.members.length === 0 ? flags.listenClientUrl : flags.members.map(({ href }) => href),
  })
  stopOnSignals(async () => {
    await app.close()
    upstream.close()
    await member?.stop()
  }, log)
}

/** Runs `etcd discovery serve`. Resolves once it is serving or has reported a startup error. */
export async function runDiscovery(argv: readonly string[]): Promise<void> {
  const outcome = parseServiceFlags(argv, process.env)
  if (outcome.kind === 'print') {
    printOutcome(outcome)
    return
  }
  const log = createLog({ level: 'info', format: 'json', outputs: ['stderr'] })
  log.info('Running: ', { args: redactArguments(['etcd', 'discovery', ...argv]) })
  exitOnUncaughtErrors(log)
  try {
    await serve(outcome.flags, log)
  } catch (error) {
    log.fatal('the discovery service cannot start', { error: failureText(error) })
    log.flush()
    process.exit(FAILED_EXIT_CODE)
  }
  notifySystemd(log)
}
