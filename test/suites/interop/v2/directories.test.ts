// Goal: a directory update has the same effect on every member, determined by the cluster version.
// Method: etcd 3.5 cannot update directories, but our members can; send requests through each
// member, and compare all v2 stores.
import { afterEach, expect, test } from 'vitest'
import { API_VERSION } from '../../../../src/base/version.js'
import { Cluster } from '../support/cluster.js'
import type { MemberKind, MemberProcess } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { askV2, setV2 } from '../support/scenarios/v2-content.js'
import { untilReady } from '../support/until.js'

const NOT_A_FILE = '"cause":"nodePath /1/d : Not a file ()"'

describeWith(['daemon', 'etcd', 'etcd-3.5', 'etcdctl'], 'updating a directory', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())

  async function start(kinds: readonly MemberKind[], version: string): Promise<MemberProcess[]> {
    cluster = await Cluster.start({ name: 'v2-directories', kinds, flags: ['--enable-v2'] })
    const { members } = cluster
    for (const { clientUrl, name } of members) {
      await untilReady(`${name} knows the version`, async () =>
        (await (await fetch(`${clientUrl}/version`)).text()).includes(`"etcdcluster":"${version}"`),
      )
    }
    return members
  }

  const update = (member: MemberProcess, form: Readonly<Record<string, string>>) =>
    askV2(member, '/v2/keys/d', {
      method: 'PUT',
      form: { dir: 'true', prevExist: 'true', ...form },
    })

  /** The tree with its index, as each member has it once it has applied everything. */
  async function expectOneTree(members: readonly MemberProcess[]): Promise<void> {
    const query = '?recursive=true&sorted=true&quorum=true'
    const trees: string[] = []
    for (const member of members) {
      const { index, body } = await askV2(member, `/v2/keys/${query}`)
      trees.push(`${index} ${body.replace(/"ttl":\d+,/g, '')}`)
    }
    expect(new Set(trees).size).toBe(1)
  }

  test('fails in a cluster with etcd 3.5, and changes nothing on any member', async () => {
    const members = await start(['ours', 'etcd-3.5', 'ours'], '3.5.0')
    const [ours, theirs] = members
    if (ours === undefined || theirs === undefined) throw new Error('no members')
    await setV2(ours, 'd/file', { value: 'x' })
    for (const [member, form] of [
      [theirs, { ttl: '1000' }],
      [ours, { ttl: '1000' }],
      [ours, {}],
    ] as const) {
      const { status, body } = await update(member, form)
      expect([status, body]).toEqual([500, expect.stringContaining(NOT_A_FILE)])
    }
    await expectOneTree(members)
  })

  test.each([
    ['with an etcd 3.4 member', ['ours', 'etcd'], '3.4.0'],
    ['with only our members', ['ours', 'ours'], `${API_VERSION}.0`],
  ] as const)('works %s', async (_name, kinds, version) => {
    const members = await start(kinds, version)
    for (const member of members) {
      await setV2(member, 'd/file', { value: 'x' })
      expect(await update(member, { ttl: '1000' })).toMatchObject({ status: 200 })
    }
    await expectOneTree(members)
  })
})
