// Goal: permissions and their error texts are those of etcd 3.7, with known differences from 3.4.
// Method: every caller in a table sends the same requests to etcd and to our member; responses must
// be equal except for ids, times and tokens. It runs with simple tokens and with JWTs.
import { generateKeyPairSync } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { AuthAsker } from '../support/clients/auth-request.js'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'
import {
  AUTH_STEPS,
  type AuthCaller,
  type AuthStep,
  CALLERS,
  CHANGES,
  PREPARATION,
  USERS,
} from '../support/scenarios/auth-steps.js'

const directory = temporaryDirectory('auth-table-keys')
const keyFile = join(directory, 'jwt.pem')
const pem = { type: 'pkcs8', format: 'pem' } as const
writeFileSync(keyFile, generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export(pem))
afterAll(() => rmSync(directory, { recursive: true }))

interface Difference {
  readonly step: AuthStep
  readonly expected: unknown
  readonly actual: unknown
}

/** One member, and the tokens that its users have. */
class Side {
  readonly cluster: Cluster
  readonly #asker: AuthAsker
  readonly #tokens = new Map<AuthCaller, string>([['a forged token', 'Forged.1']])

  constructor(cluster: Cluster) {
    this.cluster = cluster
    this.#asker = new AuthAsker(cluster.members[0]?.clientUrl ?? '')
  }

  async logIn(): Promise<void> {
    for (const name of USERS) {
      const credentials = { name, password: `${name}'s` }
      const { token } = (await this.#asker.first('Auth/Authenticate', credentials)) as {
        readonly token: string
      }
      this.#tokens.set(name, token)
    }
  }

  ask({ who, name, request }: AuthStep): Promise<unknown> {
    const token = this.#tokens.get(who)
    return this.#asker.ask(name, request, token === undefined ? {} : { token })
  }

  async close(): Promise<void> {
    this.#asker.close()
    await this.cluster.destroy()
  }
}

const NO_ONE: readonly AuthCaller[] = ['no one', 'a forged token']
const ALL_BUT_ROOT = CALLERS.filter((who) => who !== 'root')

/** Where etcd 3.4 responds differently: the reason, and the affected callers. */
const OTHER_IN_34: Readonly<Record<string, readonly [string, readonly AuthCaller[]]>> = {
  'Auth/AuthStatus': ['absent', CALLERS],
  'Auth/Authenticate': ['stricter', ['a forged token']],
  'Auth/RoleGet': ['without the rights of root', ['root']],
  'KV/Range': ['stricter', ['a forged token']],
  'KV/RangeStream': ['absent', CALLERS],
  'KV/Compact': ['unchecked', ['reader', 'writer', 'one', 'none']],
  'KV/Txn nested': ['unchecked', ['no one', 'reader', 'writer', 'one', 'none']],
  'Lease/LeaseTimeToLive': ['unchecked', NO_ONE],
  'Lease/LeaseLeases': ['unchecked', NO_ONE],
  'Lease/LeaseKeepAlive': ['unchecked', NO_ONE],
  'Lease/LeaseGrant': ['unchecked', ['no one']],
  'Lease/LeaseRevoke': ['unchecked', ['no one']],
  'Cluster/MemberList': ['unchecked', NO_ONE],
  'Maintenance/MoveLeader': ['unchecked', ALL_BUT_ROOT],
  'Maintenance/Defragment': ['in other words', ALL_BUT_ROOT],
  'Maintenance/Hash': ['in other words', ALL_BUT_ROOT],
  'Maintenance/HashKV': ['in other words', ALL_BUT_ROOT],
  'Maintenance/Snapshot': ['version', CALLERS],
  'Maintenance/Status': ['version', CALLERS],
  'Maintenance/Alarm': ['headless', CALLERS],
}

const nameOf = ({ name, request }: AuthStep): string =>
  JSON.stringify(request).includes('request_txn') ? `${name} nested` : name

/**
 * A permission without a range crashes etcd 3.4. The other steps succeed there, and would change
 * what later steps see.
 */
const isFor34 = ({ who, name, request }: AuthStep): boolean =>
  name === 'Auth/RoleGrantPermission'
    ? PREPARATION.some((step) => step.request === request)
    : !(name === 'KV/Compact' && who === 'no one')

describe('the permission matrix', () => {
  test('has at least 250 requests', () => {
    expect(AUTH_STEPS.length).toBeGreaterThanOrEqual(250)
  })
})

for (const kind of sampled(['etcd-3.7', 'etcd']))
  describeWith(['daemon', kind], `permissions compared with ${kind}`, () => {
    describe.each([
      ['simple', 'simple'],
      ['JSON Web', `jwt,sign-method=RS256,priv-key=${keyFile},ttl=1h`],
    ])('with %s tokens', (title, token) => {
      const sides: Side[] = []

      beforeAll(async () => {
        for (const side of [kind, 'ours'] as const) {
          const flags = ['--auth-token', token, '--bcrypt-cost', '4']
          const name = `auth-table-${side}-${title.replace(' ', '-')}`
          sides.push(new Side(await Cluster.start({ name, kinds: [side], flags })))
        }
      })
      afterAll(async () => {
        for (const side of sides) await side.close()
      })

      async function differences(steps: readonly AuthStep[]): Promise<readonly Difference[]> {
        const found: Difference[] = []
        for (const step of steps) {
          if (kind === 'etcd' && !isFor34(step)) continue
          const [expected, actual] = await Promise.all(sides.map((side) => side.ask(step)))
          if (JSON.stringify(expected) !== JSON.stringify(actual))
            found.push({ step, expected, actual })
        }
        return found
      }

      test('every caller gets the same responses as from etcd', async () => {
        const found = [...(await differences(PREPARATION))]
        for (const side of sides) await side.logIn()
        found.push(...(await differences(AUTH_STEPS)), ...(await differences(CHANGES)))
        if (kind === 'etcd-3.7') {
          expect(found).toEqual([])
          return
        }
        const names = new Set(found.map(({ step }) => nameOf(step)))
        const callers = [...names].map((name) => {
          const steps = found.filter(({ step }) => nameOf(step) === name)
          return [name, CALLERS.filter((who) => steps.some(({ step }) => step.who === who))]
        })
        const expected = Object.entries(OTHER_IN_34).map(([name, [, who]]) => [name, who])
        expect(Object.fromEntries(callers)).toEqual(Object.fromEntries(expected))
      })
    })
  })
