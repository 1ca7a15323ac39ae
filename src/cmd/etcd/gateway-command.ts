import { failureText } from '../../base/failure-text.js'
import { goDuration } from '../../base/format/go-duration.js'
import { redactArguments } from '../../base/format/redact-arguments.js'
import type { FlagValues } from '../../cli/flag.js'
import { writeError } from '../../cli/standard-output.js'
import { parseSubCommand } from '../../cli/sub-command.js'
import { SystemDns } from '../../discovery/dns-lookups.js'
import { createLog, type ProcessLog } from '../../platform/log/log.js'
import { systemEntropy } from '../../platform/system.js'
import { checkListenAddress, gatewayCommand, remotesOf } from '../../proxy/tcp/gateway-settings.js'
import { discoverEndpoints } from '../../proxy/tcp/srv-endpoints.js'
import { TcpProxy, type TcpRemote } from '../../proxy/tcp/tcp-proxy.js'
import { bind } from '../../server/listeners/bind.js'
import { SocketBufferGuard } from '../../server/memory/socket-buffer-guard.js'
import { exitOnUncaughtErrors, printOutcome } from './process-exit.js'
import { notifySystemd } from './systemd.js'

/** A startup error whose message goes to standard output unchanged, as in etcd. */
class StartupError extends Error {}

async function findRemotes(values: FlagValues, log: ProcessLog): Promise<readonly TcpRemote[]> {
  const domain = values.text('discovery-srv')
  if (domain !== '') {
    const found = await discoverEndpoints({
      domain,
      serviceName: values.text('discovery-srv-name'),
      isInsecure: values.isOn('insecure-discovery'),
      trustedCaFile: values.text('trusted-ca-file'),
      lookups: new SystemDns(),
      random: () => systemEntropy.below(2 ** 32) / 2 ** 32,
      log,
    })
    if (found.length > 0) return found
  }
  const remotes = remotesOf(values.list('endpoints'))
  if (remotes.kind === 'refused') throw new StartupError(remotes.line)
  return remotes.value
}

async function start(values: FlagValues, log: ProcessLog): Promise<void> {
  const remotes = await findRemotes(values, log)
  const place = await checkListenAddress(values.text('listen-addr'), remotes)
  if (place.kind === 'refused') throw new StartupError(place.line)
  if (remotes.length === 0) throw new StartupError('no endpoints found\n')
  const retryDelayMs = values.number('retry-delay')
  const proxy = new TcpProxy({
    remotes,
    retryDelayMs,
    retryDelayText: goDuration(retryDelayMs),
    entropy: systemEntropy,
    log,
  })
  await bind(proxy.server, { kind: 'tcp', ...place.value })
  proxy.start()
  new SocketBufferGuard({ configuredBytes: 0, log }).start()
}

/** Runs `etcd gateway`. Resolves once it is serving or has reported a startup error. */
export async function runGateway(argv: readonly string[]): Promise<void> {
  const outcome = parseSubCommand(gatewayCommand, argv)
  if (outcome.kind === 'print') {
    printOutcome(outcome)
    return
  }
  const log = createLog({ level: 'info', format: 'json', outputs: ['stderr'] })
  log.info('Running: ', { args: redactArguments(['etcd', 'gateway', ...argv]) })
  exitOnUncaughtErrors(log)
  try {
    await start(outcome.values, log)
  } catch (error) {
    process.exitCode = 1
    if (error instanceof StartupError) process.stdout.write(error.message)
    else writeError(`${failureText(error)}\n`)
    return
  }
  notifySystemd(log)
}
