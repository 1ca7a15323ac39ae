/** An in-process member with a temporary data directory. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Etcd, type EtcdOptions } from '../../src/server/etcd.js'

/** For calls that must succeed. The default of five seconds is too short on a busy machine. */
export const CALL_TIMEOUT_MS = 60_000

export interface TestMember {
  readonly url: string
  readonly etcd: () => Etcd
  /** Stops the member, runs `whileDown`, and restarts it with the same data and port. */
  readonly restart: (whileDown?: () => Promise<void>) => Promise<void>
  readonly stop: () => Promise<void>
}

export async function startMember(options: EtcdOptions = {}): Promise<TestMember> {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-client-'))
  const start = (clientUrl: string): Promise<Etcd> =>
    Etcd.start({
      name: 'm0',
      dataDir: join(directory, 'm0'),
      listenClientUrls: [clientUrl],
      listenPeerUrls: ['http://127.0.0.1:0'],
      ...options,
    })
  let etcd = await start('http://127.0.0.1:0')
  const url = etcd.clientUrl
  return {
    url,
    etcd: () => etcd,
    restart: async (whileDown) => {
      await etcd.stop()
      await whileDown?.()
      etcd = await start(url)
    },
    stop: async () => {
      await etcd.stop()
      rmSync(directory, { recursive: true })
    },
  }
}
