// Goal: backups round-trip through S3 in bounded memory, and a corrupt upload is not accepted.
// Method: a small S3 server on loopback, with credentials set by the test, so that no other
// credential provider is queried.
import { on, once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import { type AddressInfo, createServer, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import S3rver from 's3rver'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { verifiedContent, withChecksum } from '../../src/backup/checksum.js'
import { formatNamePrefix, groupBackupFiles, storeName } from '../../src/backup/file-names.js'
import { locationProblem } from '../../src/backup/location-check.js'
import { openTarget } from '../../src/backup/open-target.js'
import { findOwnBackups } from '../../src/backup/own-backups.js'
import { writeRestoreMarker } from '../../src/backup/restore-marker.js'
import { parseS3Location } from '../../src/backup/s3/s3-location.js'
import { loadS3Sdk } from '../../src/backup/s3/s3-sdk.js'
import { STALL_TIMEOUT_MS } from '../../src/backup/stall-timeout.js'
import { memberId } from '../../src/base/ids.js'
import { openDatabase } from '../../src/cmd/etcdutl/backend/open-backend.js'
import { statusOf } from '../../src/cmd/etcdutl/backend/status.js'
import { runUtl } from '../../src/cmd/etcdutl/etcdutl-main.js'
import { Etcd } from '../../src/server/etcd.js'

const MIB = 1024 * 1024
const base = join(import.meta.dirname, '../../.tmp')
mkdirSync(base, { recursive: true })
const directory = mkdtempSync(join(base, 's3-target-'))
const server = new S3rver({
  address: '127.0.0.1',
  port: 0,
  silent: true,
  directory: join(directory, 's3'),
  configureBuckets: [{ name: 'saved' }],
})
let location = ''
const { signal } = new AbortController()

beforeAll(async () => {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'S3RVER')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'S3RVER')
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true')
  const { port } = await server.run()
  location = `s3://saved/some/place?endpoint=http://127.0.0.1:${port}&region=us-east-1`
})
afterAll(async () => {
  vi.unstubAllEnvs()
  await server.close()
  rmSync(directory, { recursive: true, force: true })
})

/** A source of `count` parts of one megabyte each. */
function megabytes(count: number) {
  let left = count
  return async () => {
    left -= 1
    return left < 0 ? undefined : Buffer.alloc(MIB, left)
  }
}

test('single-part and multipart files round-trip, and can be removed', async () => {
  const target = await openTarget(location, 'ab1')
  expect(target.displayName).toBe('s3://saved/some/place/')
  expect(await target.list()).toEqual([])
  for (const [name, count] of [
    ['etcd-small', 1],
    ['etcd-large', 17],
  ] as const) {
    expect(await target.write(name, withChecksum(megabytes(count)), signal)).toBe(count * MIB + 32)
    let bytes = 0
    for await (const part of verifiedContent(target.read(name), name)) bytes += part.length
    expect(bytes).toBe(count * MIB)
  }
  expect(await target.list()).toEqual(['etcd-large', 'etcd-small'])
  expect(await target.list(signal, (name) => name.endsWith('large'))).toEqual(['etcd-large'])
  await target.remove('etcd-large')
  await target.remove('etcd-large')
  expect(await target.list()).toEqual(['etcd-small'])
  await target.remove('etcd-small')
  target.close()
})

test('a failed upload leaves no object', async () => {
  const target = await openTarget(location, 'ab1')
  const parts = megabytes(12)
  let left = 10
  const next = async () => {
    left -= 1
    if (left === 0) throw new Error('the store cannot be read')
    return parts()
  }
  await expect(target.write('etcd-cut', withChecksum(next), signal)).rejects.toThrow(
    'the store cannot be read',
  )
  expect(await target.list()).toEqual([])
  target.close()
})

test('an unresponsive server does not block shutdown', async () => {
  const silent = createServer().listen(0, '127.0.0.1')
  await once(silent, 'listening')
  const { port } = silent.address() as AddressInfo
  const endpoint = `endpoint=http://127.0.0.1:${port}&region=us-east-1`
  const target = await openTarget(`s3://saved/x?${endpoint}`, 'ab1')
  const ending = new AbortController()
  const asked = once(silent, 'connection')
  const calls = [
    target.list(ending.signal),
    target.write('etcd-small', withChecksum(megabytes(1)), ending.signal),
  ]
  const settled = Promise.allSettled(calls)
  const [socket] = (await asked) as [Socket]
  ending.abort()
  expect((await settled).map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  target.close()
  socket.destroy()
  silent.close()
})

test('a member backs up to S3, and is restored from it', async () => {
  const anyPort = {
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
  }
  const etcd = await Etcd.start({
    ...anyPort,
    name: 'm',
    dataDir: join(directory, 'm.etcd'),
    backupDir: location,
    backupInterval: '500ms',
    backupRetention: 2,
    backupLogInterval: '50ms',
  })
  const target = await openTarget(location)
  const stores = async () => groupBackupFiles(await target.list()).stores.length
  await expect.poll(stores, { timeout: 20_000 }).toBeGreaterThan(0)
  const revision = await etcd.client().put('a', 'b')
  await etcd.stop()
  expect(await stores()).toBeLessThanOrEqual(2)
  const [newest] = groupBackupFiles(await target.list()).positions
  if (newest === undefined) throw new Error('no place')
  target.close()
  const dataDir = join(directory, 'restored')
  let said = ''
  const terminal = {
    out: () => undefined,
    err: (text: string) => {
      said += text
    },
  }
  const words = ['snapshot', 'restore', location, '--data-dir', dataDir, '--bump-revision=0']
  const code = await runUtl(words, terminal)
  expect(code, said).toBe(0)
  const store = await openDatabase(join(dataDir, 'member/snap/db'))
  expect(await statusOf(store)).toMatchObject({ revision })
  await store.close()
  expect(readdirSync(dataDir)).toEqual(['member'])
  // The backups of one member can be selected by their name prefix.
  const own = location.replace(
    '?',
    `/${formatNamePrefix({ member: newest.member, chain: undefined })}?`,
  )
  const ownDir = join(directory, 'own')
  expect(await runUtl(['snapshot', 'restore', own, '--data-dir', ownDir], terminal)).toBe(0)
  // A full backup selected by name is restored without the archived WAL, like a file.
  const name = storeName(newest.member, newest.timeMs)
  const exact = location.replace('?', `/${name}?`)
  const exactDir = join(directory, 'exact')
  expect(
    await runUtl(
      ['snapshot', 'restore', exact, '--data-dir', exactDir, '--bump-revision=0'],
      terminal,
    ),
  ).toBe(0)
  const one = await openDatabase(join(exactDir, 'member/snap/db'))
  // A backup without keys reports no revision.
  const shown = newest.revision === 1 ? 0 : newest.revision
  expect(await statusOf(one)).toMatchObject({ revision: shown })
  await one.close()
})

test.each([
  ['s3:///x', 'expected s3://bucket/prefix'],
  ['s3://key:secret@bucket/x', 'credentials belong in AWS_ACCESS_KEY_ID'],
  ['s3://bucket/x?regoin=a', 'unknown parameter "regoin"'],
  ['s3://bucket?endpoint=minio:9000', 'its endpoint must be a URL such as https://host:port'],
  ['s3://bucket?path-style=1', 'its path-style must be true or false'],
])('%s is rejected: %s', (text, reason) => {
  expect(() => parseS3Location(text, undefined)).toThrow(reason)
})

test('path-style addressing is used for endpoints other than AWS', () => {
  const parsed = { bucket: 'b', prefix: 'x/', endpoint: undefined, region: undefined }
  expect(parseS3Location('s3://b/x/', undefined)).toEqual({ ...parsed, isPathStyle: false })
  const elsewhere = 'http://127.0.0.1:9000'
  expect(parseS3Location('s3://b/x', elsewhere)).toEqual({ ...parsed, isPathStyle: true })
})

/** A server that keeps one file in memory, and records its requests. */
async function mockServer(answer: (request: IncomingMessage, response: ServerResponse) => void) {
  const asked: { readonly method: string; readonly url: string; readonly bytes: number }[] = []
  const server = createHttpServer((request, response) => {
    let bytes = 0
    request.on('data', (part: Buffer) => {
      bytes += part.length
    })
    request.on('end', () => {
      asked.push({ method: request.method ?? '', url: request.url ?? '', bytes })
      answer(request, response)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const close = () => {
    server.closeAllConnections()
    server.close()
  }
  return { asked, endpoint: `http://127.0.0.1:${port}`, close }
}

test('all parts of an upload but the last have the same size', async () => {
  const mock = await mockServer((request, response) => {
    const isBegin = request.method === 'POST' && request.url?.includes('uploads') === true
    const text = isBegin
      ? '<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>'
      : ''
    response.writeHead(200, { etag: '"e"' }).end(text)
  })
  const target = await openTarget(`s3://saved/x?endpoint=${mock.endpoint}&region=auto`, 'ab1')
  // The chunks of a backup vary in length.
  let left = 40
  const next = async () => {
    left -= 1
    return left < 0 ? undefined : Buffer.alloc(700_001)
  }
  // The data that is read back does not match.
  await expect(target.write('etcd-odd', withChecksum(next), signal)).rejects.toThrow()
  const parts = mock.asked.filter(({ url }) => url.includes('partNumber')).map(({ bytes }) => bytes)
  expect(parts.slice(0, -1)).toEqual(Array.from({ length: 3 }, () => 8 * MIB))
  expect(parts.at(-1)).toBe(40 * 700_001 + 32 - 3 * 8 * MIB)
  target.close()
  mock.close()
})

test('an endpoint may have a path, and may come from the AWS configuration file', async () => {
  const mock = await mockServer((_request, response) => {
    response.end('<ListBucketResult><Contents><Key>x/etcd-a</Key></Contents></ListBucketResult>')
  })
  const named = await openTarget(`s3://saved/x?endpoint=${mock.endpoint}/base&region=auto`)
  expect(await named.list()).toEqual(['etcd-a'])
  expect(mock.asked.at(-1)?.url).toMatch(/^\/base\/saved\/?\?/)
  named.close()
  const config = join(directory, 'aws-config')
  writeFileSync(config, `[default]\nregion = auto\nendpoint_url = ${mock.endpoint}\n`)
  vi.stubEnv('AWS_CONFIG_FILE', config)
  const configured = await openTarget('s3://saved/x')
  expect(await configured.list()).toEqual(['etcd-a'])
  expect(mock.asked.at(-1)?.url).toMatch(/^\/saved\/?\?/)
  configured.close()
  mock.close()
})

test('an interrupted download resumes, or fails with advice', async () => {
  const content = Buffer.alloc(1000, 'x')
  let isBroken = false
  const mock = await mockServer((request, response) => {
    const from = Number(/bytes=(\d+)-/.exec(request.headers.range ?? '')?.[1] ?? 0)
    const part = content.subarray(from, isBroken && from > 0 ? from : from + 400)
    response.writeHead(from > 0 ? 206 : 200, { 'content-length': content.length - from })
    response.write(part)
    if (from + part.length === content.length) response.end()
    else setImmediate(() => response.destroy())
  })
  const target = await openTarget(`s3://saved/x?endpoint=${mock.endpoint}&region=auto`)
  const read = async () => {
    const parts: Uint8Array[] = []
    for await (const part of target.read('etcd-a')) parts.push(part)
    return Buffer.concat(parts)
  }
  expect(await read()).toEqual(content)
  isBroken = true
  await expect(read()).rejects.toThrow(/etcd-a broke off after \d+ bytes, .* run the command again/)
  target.close()
  mock.close()
})

/** Fakes the timers of the target, and opens it on a server that the test drives by hand. */
async function withFakeTimers() {
  const server = createHttpServer()
  const requests = on(server, 'request')
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  // Old versions of the SDK ignore a broken response body and an abort. This client ignores every
  // failure, and has no timeouts.
  const sdk = loadS3Sdk()
  const { S3Client } = sdk
  class DeafClient extends S3Client {
    constructor(settings: Readonly<Record<string, unknown>>) {
      super({ ...settings, requestHandler: {}, maxAttempts: 1 })
      const send = this.send.bind(this)
      this.send = (command, options) =>
        new Promise((resolve) => void send(command, options).then(resolve, () => undefined))
    }
  }
  Object.assign(sdk, { S3Client: DeafClient })
  const target = await openTarget(`s3://saved/x?endpoint=http://127.0.0.1:${port}&region=auto`)
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => {
    vi.useRealTimers()
    Object.assign(sdk, { S3Client })
    target.close()
    server.closeAllConnections()
    server.close()
  })
  const next = async () => (await requests.next()).value as [IncomingMessage, ServerResponse]
  return { target, next }
}

/** Lets the client handle the data that has arrived. */
async function deliver(): Promise<void> {
  for (let count = 0; count < 10; count += 1) await new Promise(setImmediate)
}

async function advance(ms: number): Promise<void> {
  await deliver()
  vi.advanceTimersByTime(ms)
}

const beginListing = (response: ServerResponse) => response.write('<ListBucketResult>')

test.each<[string, (response: ServerResponse) => void]>([
  ['never begins', () => undefined],
  ['stalls', beginListing],
  ['breaks off', (response) => response.write('<ListBucketResult>', () => response.destroy())],
])('a response that %s ends by the timer, whatever the SDK does', async (_name, respond) => {
  const { target, next } = await withFakeTimers()
  const listed = expect(target.list()).rejects.toThrow('the S3 request made no progress for 1m10s')
  const [, response] = await next()
  const closed = once(response, 'close')
  respond(response)
  await advance(STALL_TIMEOUT_MS)
  await Promise.all([listed, closed])
})

test('an abort ends a stalled request at once, whatever the SDK does', async () => {
  const { target, next } = await withFakeTimers()
  const shutdown = new AbortController()
  const listed = expect(target.list(shutdown.signal)).rejects.toThrow('aborted')
  beginListing((await next())[1])
  await deliver()
  shutdown.abort()
  await listed
})

test('a slow listing does not time out', async () => {
  const { target, next } = await withFakeTimers()
  const connect = vi.spyOn(Socket.prototype, 'connect')
  onTestFinished(() => connect.mockRestore())
  const listed = target.list()
  const [{ socket }, response] = await next()
  const client = connect.mock.contexts.at(-1) as Socket
  for (const chunk of ['<ListBucketResult>', '<Contents>', '<Key>x/etcd-a</Key>', '</Contents>']) {
    response.write(chunk)
    do await deliver()
    while (client.bytesRead < socket.bytesWritten)
    await advance(STALL_TIMEOUT_MS - 1)
  }
  response.end('</ListBucketResult>')
  const [, markers] = await next()
  markers.end('<ListBucketResult></ListBucketResult>')
  expect(await listed).toEqual(['etcd-a'])
})

test('a slow download or reader does not time out, and a stalled download resumes', async () => {
  const { target, next } = await withFakeTimers()
  const chunks = target.read('etcd-a')[Symbol.asyncIterator]()
  let chunk = chunks.next()
  const [, response] = await next()
  response.writeHead(200, { 'content-length': 4 })
  for (const letter of 'abc') {
    await advance(STALL_TIMEOUT_MS - 1)
    response.write(letter)
    expect(String((await chunk).value)).toBe(letter)
    await advance(2 * STALL_TIMEOUT_MS)
    chunk = chunks.next()
  }
  await advance(STALL_TIMEOUT_MS)
  const [{ headers }, resumed] = await next()
  resumed.writeHead(206).end('d')
  expect([headers.range, String((await chunk).value)]).toEqual(['bytes=3-', 'd'])
})

test('a slow upload does not time out', async () => {
  const { target, next } = await withFakeTimers()
  const written = target.write('etcd-a', withChecksum(megabytes(7)), signal)
  const [request, response] = await next()
  // The file exceeds the socket buffers, so reading it lets the client make progress.
  await advance(STALL_TIMEOUT_MS - 1)
  const content = await buffer(request)
  await advance(STALL_TIMEOUT_MS - 1)
  response.end()
  const [, readBack] = await next()
  readBack.end(content)
  expect(await written).toBe(7 * MIB + 32)
})

test('an upload is sent again after a server error', async () => {
  let puts = 0
  const mock = await mockServer((request, response) => {
    if (request.method === 'PUT') puts += 1
    response.writeHead(request.method === 'PUT' && puts === 1 ? 500 : 200).end()
  })
  onTestFinished(mock.close)
  const target = await openTarget(`s3://saved/x?endpoint=${mock.endpoint}&region=auto`)
  onTestFinished(() => target.close())
  await expect(target.write('etcd-a', withChecksum(megabytes(1)), signal)).rejects.toThrow(
    'differs',
  )
  const sent = mock.asked.filter(({ method }) => method === 'PUT').map(({ bytes }) => bytes)
  expect(sent).toEqual([MIB + 32, MIB + 32])
})

test.each([
  ['ab1', ['own']],
  [undefined, []],
])('of all unfinished uploads in a bucket, the member %s aborts %j', async (member, expected) => {
  const keys = {
    own: `x/${storeName('ab1', 0)}`,
    otherMember: `x/${storeName('ab12', 0)}`,
    otherPrefix: `y/${storeName('ab1', 0)}`,
    otherProgram: 'x/etcd-ab1-notes.tar',
  }
  const uploads = Object.entries(keys).map(
    ([id, key]) => `<Upload><Key>${key}</Key><UploadId>${id}</UploadId></Upload>`,
  )
  const mock = await mockServer(({ url = '' }, response) => {
    // As MinIO does, list nothing for a prefix.
    const listed = url.includes('prefix=') ? '' : uploads.join('')
    const result = `<ListMultipartUploadsResult>${listed}</ListMultipartUploadsResult>`
    response.end(url.includes('uploads') ? result : '')
  })
  onTestFinished(mock.close)
  const target = await openTarget(`s3://saved/x?endpoint=${mock.endpoint}&region=auto`, member)
  onTestFinished(() => target.close())
  await expect(target.write('etcd-a', withChecksum(megabytes(0)), signal)).rejects.toThrow(
    'differs',
  )
  expect(mock.asked.flatMap(({ url }) => /uploadId=(\w+)/.exec(url)?.[1] ?? [])).toEqual(expected)
})

test("the SDK is found among npm's global packages", () => {
  const outside = mkdtempSync(join(tmpdir(), 'global-'))
  const place = join(outside, 'node_modules/@aws-sdk/client-s3')
  expect(() => loadS3Sdk([outside])).toThrow('npm install --global @aws-sdk/client-s3')
  mkdirSync(place, { recursive: true })
  writeFileSync(join(place, 'index.js'), 'module.exports = { isGlobal: true }')
  expect(loadS3Sdk([outside])).toEqual({ isGlobal: true })
  rmSync(outside, { recursive: true })
})

test('an endpoint needs no region, and restore markers are listed with their size', async () => {
  for (const name of ['AWS_REGION', 'AWS_DEFAULT_REGION']) vi.stubEnv(name, undefined)
  for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE'])
    vi.stubEnv(name, join(directory, 'absent'))
  const target = await openTarget(location.replace('place', 'other').replace(/&region.*/, ''))
  await writeRestoreMarker(target, 0)
  expect([...(await target.sizes())]).toEqual([['restored-19700101T000000.000Z', 72]])
  target.close()
})

test('the location check names the operation that is denied', async () => {
  const mock = await mockServer((request, response) => {
    if (request.method === 'GET') response.end('<ListBucketResult></ListBucketResult>')
    else
      response
        .writeHead(403)
        .end('<Error><Code>AccessDenied</Code><Message>Denied</Message></Error>')
  })
  const target = await openTarget(`s3://saved/x?endpoint=${mock.endpoint}&region=auto`, 'ab1')
  expect(await locationProblem(target, 'ab1', signal)).toEqual({
    error: 'cannot write a file and read it back: Denied',
    stopsBackups: true,
  })
  target.close()
  mock.close()
})

test.each([
  ['no token', '<IsTruncated>true</IsTruncated>'],
  ['an empty token', '<IsTruncated>true</IsTruncated><NextContinuationToken/>'],
  [
    'a token that it ignores',
    '<IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>',
  ],
  ['a full page and no flag', '<Contents><Key>x/etcd-</Key></Contents>'.repeat(1000)],
])('a listing with %s is an error, unless the caller accepts it', async (_, page) => {
  const mock = await mockServer((_request, response) => {
    response.end(`<ListBucketResult>${page}</ListBucketResult>`)
  })
  const target = await openTarget(`s3://saved/x?endpoint=${mock.endpoint}&region=auto`, 'ab1')
  await expect(target.list()).rejects.toThrow(
    'cannot list s3://saved/x/: the server truncated the listing without a continuation token',
  )
  const onIncomplete = vi.fn()
  await target.list(signal, undefined, onIncomplete)
  expect(onIncomplete).toHaveBeenCalled()
  target.close()
  mock.close()
})

const SEARCHER = { own: { id: memberId(0xab1n), name: 'm', peerUrls: [] }, members: [] }

test('the search for backups lasts as long as pages arrive', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  let pages = 0
  const mock = await mockServer((_request, response) => {
    vi.advanceTimersByTime(20_000)
    const page =
      ++pages < 10
        ? `<IsTruncated>true</IsTruncated><NextContinuationToken>${pages}</NextContinuationToken>`
        : `<Contents><Key>${storeName('ab1', 0)}</Key></Contents>`
    response.end(`<ListBucketResult>${page}</ListBucketResult>`)
  })
  const slow = `s3://saved?endpoint=${mock.endpoint}&region=auto`
  expect(await findOwnBackups(slow, SEARCHER, signal)).toMatchObject({ kind: 'own' })
  mock.close()
})

test('a missing bucket has no backups, but one that denies the listing may have some', async () => {
  expect(await findOwnBackups(location.replace('saved', 'none'), SEARCHER, signal)).toBeUndefined()
  const mock = await mockServer((_request, response) => {
    response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
  })
  const denied = `s3://saved?endpoint=${mock.endpoint}&region=auto`
  expect(await findOwnBackups(denied, SEARCHER, signal)).toMatchObject({ kind: 'unreadable' })
  mock.close()
})
