/** The gRPC proxy, the TCP gateway and the v2 proxy, each in front of the same kind of member. */
import { freePort } from '../../lib/servers.mjs'
import { expectEqual, retry } from '../checks.mjs'
import { kill, urlOf } from '../trial.mjs'
import { isRunning } from '../usage.mjs'

/** Starts a proxy with the arguments for its address, and runs the script once `path` responds. */
async function loadProxy(trial, upstream, { script, path, argumentsFor }) {
  const proxy = { port: await freePort() }
  const args = argumentsFor(`127.0.0.1:${proxy.port}`)
  const { child, failure } = trial.spawn(trial.program('etcd'), args)
  child.stdout.resume()
  await retry(async () => {
    if (!isRunning(child)) return
    const response = await fetch(`${urlOf(proxy)}${path}`)
    await response.arrayBuffer()
    expectEqual(`status of ${path}`, response.status, 200)
  })
  if (!isRunning(child)) throw failure()
  await trial.loadRepeatedly(script, proxy, { direct: urlOf(upstream) })
  await kill(child)
}

export async function proxyRows(trial) {
  const upstream = await trial.startUpstream()
  await trial.load('fill', upstream, { keys: 100_000, bytes: 256 })
  const endpoints = `--endpoints=127.0.0.1:${upstream.port}`
  const commands = { 'grpc-proxy': 'grpc-proxy', 'tcp-gateway': 'gateway' }
  for (const [script, command] of Object.entries(commands)) {
    const argumentsFor = (address) => [command, 'start', `--listen-addr=${address}`, endpoints]
    await loadProxy(trial, upstream, { script, path: '/health', argumentsFor })
  }
}

export async function v2ProxyRows(trial) {
  const upstream = await trial.startUpstream({ flags: ['--enable-v2'] })
  const argumentsFor = (address) => [
    '--proxy=on',
    `--data-dir=${trial.path('proxy')}`,
    `--listen-client-urls=http://${address}`,
    `--initial-cluster=${upstream.name}=${upstream.peerUrl}`,
  ]
  await loadProxy(trial, upstream, { script: 'v2-proxy', path: '/v2/keys/', argumentsFor })
}
