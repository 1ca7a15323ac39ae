// Goal: no member impersonates another, and the log says how to repair URLs. Method: one member's
// stored membership, and a fake server for the member whose directory was copied.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import { parseServerUrls, type ServerUrl } from '../../../src/config/urls/server-url.js'
import type { LogFields } from '../../../src/ports/log.js'
import {
  directoryOwnerProblem,
  nameToPublish,
  storedIdentity,
  warnOfPlainUrls,
} from '../../../src/server/bootstrap/member-identity.js'

const calls = { dialTimeoutMs: 60_000, timeoutMs: 60_000 }
const place = { id: '1', url: '' }
const server = createServer((_request, response) => {
  response.setHeader('x-etcd-member-id', place.id)
  response.end('[]')
})
beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  place.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})
afterAll(() => new Promise((resolve) => server.close(resolve)))

function urlsOf(url: string): readonly ServerUrl[] {
  const parsed = parseServerUrls([url])
  if (!('value' in parsed)) throw new Error(url)
  return parsed.value
}

const memberOf = (id: bigint, url: string) => ({
  id: memberId(id),
  name: `m${id}`,
  peerUrls: [url],
  clientUrls: [],
  isLearner: false,
})

function refusal(name: string, url: string): Promise<string | undefined> {
  const members = [memberOf(1n, place.url), memberOf(2n, 'http://127.0.0.1:2')]
  const flags = { name, dataDir: 'm1.etcd', initialAdvertisePeerUrls: urlsOf(url) }
  return directoryOwnerProblem({ id: memberId(1n), members }, flags, calls)
}

test('a directory is rejected with the flags of another member', async () => {
  const text = await refusal('m2', 'http://127.0.0.1:2')
  expect(text).toContain('belongs to member m1 (1), but the flags describe m2 (2)')
})

test('a row that an old restore left with the same name and URL is not another member', async () => {
  const own = memberOf(2n, 'http://127.0.0.1:2')
  const members = [{ ...own, id: memberId(1n) }, own]
  const flags = { name: 'm2', dataDir: 'd', initialAdvertisePeerUrls: urlsOf('http://127.0.0.1:2') }
  expect(await directoryOwnerProblem({ id: own.id, members }, flags, calls)).toBeUndefined()
})

test('a copied directory is rejected only while the original member runs', async () => {
  expect(await refusal('copy', 'http://127.0.0.1:3')).toContain(`which runs at ${place.url}`)
  place.id = '2'
  expect(await refusal('moved', 'http://127.0.0.1:3')).toBeUndefined()
})

test('a copy of a single-member cluster may run alongside its original', async () => {
  place.id = '1'
  const flags = { name: 'm1', dataDir: 'd', initialAdvertisePeerUrls: urlsOf('http://127.0.0.1:3') }
  const alone = { id: memberId(1n), members: [memberOf(1n, place.url)] }
  expect(await directoryOwnerProblem(alone, flags, calls)).toBeUndefined()
})

test('a member with its own peer URL is accepted under a new name', async () => {
  place.id = '1'
  expect(await refusal('renamed', place.url)).toBeUndefined()
})

test('a member publishes a new name, unless another member has it', () => {
  const known = { id: memberId(1n), members: [memberOf(1n, 'http://a'), memberOf(2n, 'http://b')] }
  const lines: unknown[] = []
  const log = { warn: (line: string) => void lines.push(line) }
  expect(nameToPublish(known, { name: 'new' }, log)).toBe('new')
  expect(lines).toEqual([])
  expect(nameToPublish(known, { name: 'm2' }, log)).toBe('m1')
  expect(lines).toHaveLength(1)
})

test('a cluster that switched to TLS logs the commands that update its peer URLs', () => {
  const members = [memberOf(10n, 'http://a:2380'), memberOf(11n, 'https://b:2380')]
  const membership = { members: () => members, member: () => members[0] }
  const fields: (LogFields | undefined)[] = []
  const log = { warn: (_line: string, more?: LogFields) => void fields.push(more) }
  const member = { id: memberId(10n), membership } as unknown as Parameters<
    typeof warnOfPlainUrls
  >[0]
  warnOfPlainUrls(member, { listenPeerUrls: urlsOf('http://0.0.0.0:2380') }, log)
  expect(fields).toEqual([])
  warnOfPlainUrls(member, { listenPeerUrls: urlsOf('https://0.0.0.0:2380') }, log)
  const commands = ['etcdctl member update a --peer-urls=https://a:2380']
  expect(fields).toEqual([{ 'local-member-id': 'a', commands }])
})

test('--force-new-cluster ignores the other stored members', () => {
  const members = [memberOf(1n, 'http://a'), memberOf(2n, 'http://b')]
  const idsWith = (forceNewCluster: boolean) =>
    storedIdentity({ id: memberId(1n), members }, { forceNewCluster }).members.map(({ id }) => id)
  expect([idsWith(false), idsWith(true)]).toEqual([[1n, 2n], [1n]])
})
