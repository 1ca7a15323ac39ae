// Goal: our members take part in the downgrade of an etcd 3.6 or 3.7 cluster. Method: etcdctl
// queries each member of mixed clusters; then a 3.6 cluster with a learner is downgraded to 3.5 as
// etcd's manual describes, with our members starting on etcd's directories.
import { afterEach, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { etcdctl } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { type MemberKind, MemberProcess, onPath } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until, untilReady } from '../support/until.js'

describeWith(
  ['daemon', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7', 'etcdctl-3.6', 'etcdctl-3.7'],
  'downgrade in a mixed cluster',
  () => {
    let cluster: Cluster | undefined
    afterEach(async () => {
      await cluster?.destroy()
      cluster = undefined
    })
    logsOnFailure(() => cluster)

    /**
     * etcdctl's output for this member, as one line; a version has three components in 3.5 and two
     * later.
     */
    async function downgrade(at: MemberProcess, by: '3.6' | '3.7', line: string): Promise<string> {
      const { stdout, stderr } = await etcdctl({
        program: onPath(`etcdctl-${by}`),
        endpoints: [at.clientUrl],
        args: ['downgrade', ...line.split(' '), '--command-timeout', '15s'],
      })
      const said = `${stdout}${stderr}`
        .split('\n')
        .filter((text) => /^(Downgrade|Error)/.test(text))
      return said.join('\n').replace(/(\d\.\d)\.0$/, '$1')
    }
    const versionAt = async ({ clientUrl }: MemberProcess): Promise<string | undefined> =>
      ((await (await fetch(`${clientUrl}/version`)).json()) as { etcdcluster?: string }).etcdcluster

    /**
     * The version after `enable`: etcd 3.5 members must be replaced first, while later versions
     * lower it at once.
     */
    const AFTER = '3.5'
    test.each<{ kinds: readonly MemberKind[]; by: '3.6' | '3.7'; at: string; to: string }>(
      sampled([
        { kinds: ['ours', 'etcd-3.5', 'etcd-3.6'], by: '3.6', at: '3.5', to: '3.4' },
        { kinds: ['ours', 'etcd-3.6', 'etcd-3.7'], by: '3.7', at: '3.6', to: '3.5' },
      ]),
    )('$kinds respond alike to etcdctl $by', async ({ kinds, by, at: version, to }) => {
      const of = await Cluster.start({ name: 'downgrade', kinds })
      cluster = of
      const [ours] = of.members
      if (ours === undefined) throw new Error('no member')
      const askAll = async (line: string): Promise<ReadonlySet<string>> =>
        new Set(await Promise.all(of.members.map((at) => downgrade(at, by, line))))
      const refused = 'Error: etcdserver: invalid downgrade target version'
      for (const at of of.members)
        await until(`${at.name} has it`, async () => (await versionAt(at)) === `${version}.0`)
      expect(await askAll(`validate ${to}`)).toEqual(
        new Set([`Downgrade validate success, cluster version ${version}`]),
      )
      expect(await askAll(`validate ${version}`)).toEqual(new Set([refused]))
      expect(await downgrade(ours, by, `enable ${to}`)).toBe(
        `Downgrade enable success, cluster version ${version}`,
      )
      for (const at of of.members)
        await until(`${at.name} knows of it`, async () =>
          /job in progress/.test(await downgrade(at, by, 'validate 3.4')),
        )
      expect(await downgrade(ours, by, 'cancel')).toBe(
        `Downgrade cancel success, cluster version ${AFTER}`,
      )
      await of.ctl(['put', 'after', 'x'])
      expect((await of.hashes()).size).toBe(1)
    })

    test.each<'3.6' | '3.7'>([
      '3.6',
      ...onlyLong('3.7' as const),
    ])('our members replace those of %s during a downgrade', async (from) => {
      const kind = `etcd-${from}` as const
      const to = from === '3.6' ? '3.5' : '3.6'
      const of = await Cluster.start({
        name: 'downgrade',
        kinds: [kind, kind, kind],
        flags: ['--snapshot-count', '20', '--strict-reconfig-check=false'],
      })
      cluster = of
      const [first] = of.members
      if (first === undefined) throw new Error('no member')
      await until('the version of all', async () => (await versionAt(first)) === `${from}.0`)
      const learner = await of.add(kind, { isLearner: true })
      for (let count = 0; count < 30; count += 1) await of.ctl(['put', `k${count}`, 'x'])
      expect(await downgrade(first, from, `enable ${to}`)).toContain('Downgrade enable success')
      await until('the version goes down', async () => (await versionAt(first)) === `${to}.0`)

      for (const [turn, theirs] of of.members.entries()) {
        await theirs.stop()
        const { directory, clientUrl, peerUrl } = theirs.options
        const at = { kind: 'ours', name: theirs.name, directory, clientUrl, peerUrl } as const
        const ours = new MemberProcess({ ...at, flags: of.joinFlags() })
        of.members[turn] = ours
        ours.start()
        await untilReady(
          `${ours.name} serves`,
          async () => (await fetch(`${clientUrl}/version`)).ok,
        )
        await of.ctl(['put', 'after', `${turn}`], { at: of.members[0] ?? ours })
      }
      expect((await of.memberList()).filter(({ isLearner }) => isLearner)).toHaveLength(1)
      const promoted = of.member(learner.name)
      await of.ctl(['member', 'promote', await of.idOf(promoted)], { at: of.member(first.name) })
      const [last] = of.members
      await until('the downgrade ends', async () => {
        const answer = await fetch(`${last?.options.peerUrl}/downgrade/enabled`)
        return (await answer.text()) === 'false'
      })
      await until(
        'the cluster version stays at the target',
        async () => (await versionAt(promoted)) === `${to}.0`,
      )
      await of.add('ours')
      expect((await of.hashes()).size).toBe(1)
    })
  },
)
