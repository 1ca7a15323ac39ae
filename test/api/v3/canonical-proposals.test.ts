// Goal: no method proposes a client's unusual encoding. Method: two in-memory members get the same
// requests, one of them in generated encodings, and must propose the same bytes.
import { expect, onTestFinished, test, vi } from 'vitest'
import { rawMessage } from '../../../src/proxy/grpc/upstream/raw-message.js'
import { createRandom } from '../../suites/crash/random.js'
import { OddEncoder } from '../../support/odd-input/odd-encoding.js'
import { proposedRequests } from '../../support/odd-input/proposed-requests.js'
import { testSeed } from '../../support/test-seed.mjs'
import { called, startLocalMember, worksUntil } from './local-member.js'

async function startRecording() {
  const { member, channel, stop } = await startLocalMember()
  onTestFinished(stop)
  await worksUntil('the member leads', () => member.isLeader)
  const proposals: string[] = []
  const propose = member.propose.bind(member)
  vi.spyOn(member, 'propose').mockImplementation((operation, encoded, ...rest) => {
    // A password hash, here in base64, has a random salt.
    const text = Buffer.from(encoded)
      .toString('latin1')
      .replace(/JDJi.{76}/, 'HASH')
    proposals.push(`${operation} ${text}`)
    propose(operation, encoded, ...rest)
  })
  const send = (method: string, bytes: Uint8Array) =>
    channel.unary(called(method, rawMessage, rawMessage), bytes).then(Array.from, String)
  return { proposals, send }
}

test('the encoding of a request changes neither its proposal nor its response', async () => {
  const [plain, unusual] = [await startRecording(), await startRecording()]
  const random = createRandom(testSeed())
  const odd = new OddEncoder(random, 2)
  for (const [method, codec, init] of [2, 4].flatMap((round) => proposedRequests(random, round))) {
    const wanted = await plain.send(method, codec.encode(init as never))
    expect(await unusual.send(method, odd.encode(codec, init)), method).toEqual(wanted)
  }
  expect(unusual.proposals).toEqual(plain.proposals)
  expect(new Set(plain.proposals.map((line) => line.split(' ')[0])).size).toBe(18)
})
