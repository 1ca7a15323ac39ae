/** A data directory in a temporary directory, and members of this process that run on it. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { connect, type SimpleClient } from '../../src/client/index.js'
import type { EtcdSettings } from '../../src/config/etcd-settings.js'
import { Etcd } from '../../src/server/etcd.js'

const URLS = ['http://127.0.0.1:0']

export interface RunningMember {
  readonly client: SimpleClient
  /** Sends an HTTP request to the client port; resolves with the body. */
  http(method: string, path: string, body?: object): Promise<string>
}

export class DirectoryUnderTest {
  readonly root = mkdtempSync(join(tmpdir(), 'data-directory-'))
  dataDir = join(this.root, 'data')
  /** Collected over all runs. */
  readonly warnings: string[] = []

  constructor() {
    onTestFinished(() => rmSync(this.root, { recursive: true }))
  }

  path(...names: string[]): string {
    return join(this.dataDir, 'member', ...names)
  }

  snapshotFiles(): readonly string[] {
    const names = readdirSync(this.path('snap')).filter((name) => name.endsWith('.snap'))
    return names.map((name) => this.path('snap', name))
  }

  async run<Result>(
    use: (member: RunningMember) => Promise<Result>,
    settings: EtcdSettings = {},
  ): Promise<Result> {
    const ignore = (): void => undefined
    const warn = (message: string): void => void this.warnings.push(message)
    const etcd = await Etcd.start({
      dataDir: this.dataDir,
      listenClientUrls: URLS,
      listenPeerUrls: URLS,
      // These tests check the errors and their advice; self-repair.test.ts checks the repairs.
      autoRepair: false,
      ...settings,
      log: { isDebugEnabled: false, debug: ignore, info: ignore, warn, error: warn },
    })
    const client = connect({ endpoints: [etcd.clientUrl] })
    const http: RunningMember['http'] = async (method, path, body) => {
      const request = { method, headers: { connection: 'close' } }
      const url = `${etcd.clientUrl}${path}`
      return (await fetch(url, { ...request, ...(body && { body: JSON.stringify(body) }) })).text()
    }
    try {
      const result = await use({ client, http })
      // A shutdown abandons a snapshot that is being saved. Its spare copy comes last.
      if (settings.snapshotCount !== undefined)
        await expect.poll(() => existsSync(this.path('snapshot.spare'))).toBe(true)
      return result
    } finally {
      await client.close()
      await etcd.stop()
    }
  }
}

/** Puts the values 1 to `count` under a key, one entry each. */
export async function countUp({ client }: RunningMember, key: string, count: number) {
  for (let value = 1; value <= count; value++) await client.put(key, String(value))
}

export const valuesOf =
  (...keys: string[]) =>
  ({ client }: RunningMember) =>
    Promise.all(keys.map(async (key) => (await client.get(key))?.value))

export const addLearner = ({ http }: RunningMember): Promise<string> =>
  http('POST', '/v3/cluster/member/add', { peerURLs: ['http://127.0.0.1:1'], isLearner: true })

export const memberCount = async ({ http }: RunningMember): Promise<number> =>
  JSON.parse(await http('POST', '/v3/cluster/member/list', {})).members.length

export const putV2 = ({ http }: RunningMember): Promise<string> =>
  http('PUT', '/v2/keys/old?value=kept')

export const getV2 = async ({ http }: RunningMember): Promise<string | undefined> =>
  JSON.parse(await http('GET', '/v2/keys/old')).node?.value
