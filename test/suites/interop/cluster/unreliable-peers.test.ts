// Goal: a member joins once the network recovers, after it was long unreachable and then had
// connections dropped and cut. Method: three members behind faulty relays; the third starts late
// and needs a snapshot. The seed is in the title (TEST_SEED).
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { testSeed } from '../../../support/test-seed.mjs'
import { createRandom } from '../../crash/random.js'
import { V3Client } from '../support/clients/v3-client.js'
import { temporaryDirectory } from '../support/cluster.js'
import { mustEtcdctl, TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { type Mood, RudeProxy } from '../support/rude-proxy.js'
import { pause, until, untilReady } from '../support/until.js'

const SEED = testSeed()
const NAMES = ['a', 'b', 'late'] as const
/** More entries than the Raft log retains, so that the late member needs a snapshot. */
const KEYS = 1200
const AT_ONCE = 300
const DIALS = 50
const RUDE_MS = 2500

describeWith(['daemon', 'etcdctl'], `unreliable peer connections, seed ${SEED}`, () => {
  const directory = temporaryDirectory('rude-peers')
  const members: MemberProcess[] = []
  const proxies: RudeProxy[] = []
  const become = (mood: Mood) => Promise.all(proxies.map((proxy) => proxy.become(mood)))

  afterAll(async () => {
    await Promise.all(members.map((member) => member.kill()))
    await become('refuse')
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  test('a late member with unreliable connections eventually joins', async () => {
    const random = createRandom(SEED)
    const advertised = new Map<string, string>()
    for (const name of NAMES) advertised.set(name, `http://127.0.0.1:${await freePort()}`)
    const cluster = [...advertised].map(([name, url]) => `${name}=${url}`).join(',')
    for (const [name, peerUrl] of advertised) {
      const target = await freePort()
      proxies.push(new RudeProxy({ listen: Number(peerUrl.split(':')[2]), target }, random))
      const clientUrl = `http://127.0.0.1:${await freePort()}`
      members.push(
        new MemberProcess({
          kind: 'ours',
          name,
          directory: join(directory, name),
          clientUrl,
          peerUrl,
          listenPeerUrl: `http://127.0.0.1:${target}`,
          flags: [
            ...['--initial-cluster', cluster, '--snapshot-count', '100'],
            ...['--experimental-snapshot-catchup-entries', '5'],
          ],
        }),
      )
    }
    const [a, b, late] = members
    const [toA, toB, toLate] = proxies
    if (!a || !b || !late || !toA || !toB || !toLate) throw new Error('there are three')
    await Promise.all([toA.become('pass'), toB.become('pass')])
    a.start()
    b.start()
    await untilReady('two of three serve', async () => (await fetch(`${a.clientUrl}/health`)).ok)
    const client = new V3Client(a.clientUrl)
    for (let from = 0; from < KEYS; from += AT_ONCE) {
      const batch = Array.from({ length: AT_ONCE }, (_, at) => client.put(`k${from + at}`, 'v'))
      await Promise.all(batch)
    }
    client.close()
    await toLate.become('drop')
    await until('its peers have dialled often', () => toLate.count >= DIALS)
    late.start()
    await pause(RUDE_MS)
    await become('cut')
    await pause(RUDE_MS)
    await become('pass')
    await untilReady('it serves', async () => (await fetch(`${late.clientUrl}/health`)).ok, 30_000)
    const args = [...TIMEOUT_FLAGS, 'get', `k${KEYS - 1}`, '--print-value-only']
    expect(await mustEtcdctl({ endpoints: [late.clientUrl], args })).toBe('v')
    for (const member of members) {
      expect(member.isRunning, `${member.name}: ${member.log(2000)}`).toBe(true)
      expect(member.log(), member.name).not.toContain('unhandled error on a broken')
    }
    expect(late.log()).toContain('received and saved database snapshot')
  })
})
