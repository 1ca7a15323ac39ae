// Goal: the metrics port reports a member as live while it waits for a quorum, so that its
// supervisor does not keep restarting it. Method: query the first of two members before the second
// starts.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import { EtcdServer } from '../../../src/server/etcd-server.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { freePort } from '../../suites/interop/support/ports.js'

test.each([
  'a quorum',
  'the other initial member of --join',
])('a member that waits for %s is alive', async (awaited) => {
  mkdirSync('.tmp', { recursive: true })
  const directory = mkdtempSync(join('.tmp', 'metrics-port-'))
  const peers = [await freePort(), await freePort()].map((port) => `http://127.0.0.1:${port}`)
  const metricsUrl = `http://127.0.0.1:${await freePort()}`
  const start = (at: number, more: readonly string[] = []): Promise<EtcdServer> => {
    const peer = peers[at] ?? ''
    const outcome = parseServerConfig(
      [
        ...['--name', `m${at}`, '--data-dir', join(directory, `m${at}`)],
        ...['--initial-cluster', peers.map((url, index) => `m${index}=${url}`).join(',')],
        ...(awaited === 'a quorum' ? [] : ['--join', peers.join(',')]),
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--listen-client-urls', 'http://127.0.0.1:0'],
        ...['--advertise-client-urls', 'http://127.0.0.1:0', ...more],
      ],
      {},
      () => new Uint8Array(),
    )
    if (outcome.kind !== 'run') throw new Error(JSON.stringify(outcome))
    const { config } = outcome
    return EtcdServer.start({ config, log: new MemoryLog(), onEnd: () => undefined })
  }
  const statusOf = async (page: string): Promise<number> => {
    try {
      const answer = await fetch(`${metricsUrl}/${page}`, { headers: { connection: 'close' } })
      await answer.text()
      return answer.status
    } catch {
      return 0
    }
  }
  let isReady = false
  const first = start(0, ['--listen-metrics-urls', metricsUrl]).then((server) => {
    isReady = true
    return server
  })
  try {
    await expect.poll(() => statusOf('livez'), { timeout: 20_000 }).toBe(200)
    expect([await statusOf('health'), await statusOf('metrics')]).toEqual([503, 200])
    expect(isReady).toBe(false)
  } finally {
    const servers = await Promise.all([first, start(1)])
    expect(await statusOf('readyz')).toBe(200)
    await Promise.all(servers.map((server) => server.stop()))
    rmSync(directory, { recursive: true, force: true })
  }
}, 60_000)
