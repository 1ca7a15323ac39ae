// Goal: `etcdctl doctor` examines clusters of every kind, also with authentication, without a
// quorum, and over TLS. Method: kill one and then another of three real members, and check the
// findings.
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Authority } from '../support/certificates.js'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { etcdctl, type Output } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { type MemberKind, ROOT } from '../support/member-process.js'
import { describeWith, type Requirement } from '../support/requirements.js'

const kinds: readonly (readonly [readonly MemberKind[], readonly Requirement[]])[] = [
  [['ours', 'ours', 'ours'], []],
  [['etcd', 'etcd', 'etcd'], ['etcd']],
  [['ours', 'etcd-3.7', 'etcd-3.7'], ['etcd-3.7']],
]

const doctor = (endpoints: readonly string[], ...flags: readonly string[]): Promise<Output> =>
  etcdctl({
    endpoints,
    program: join(ROOT, 'bin/etcdctl'),
    timeoutMs: 60_000,
    args: [...flags, 'doctor'],
  })

for (const [members, needs] of kinds) {
  describeWith(['daemon', 'etcdctl', ...needs], `doctor of ${members.join(', ')}`, () => {
    let cluster: Cluster
    logsOnFailure(() => cluster)
    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'doctor', kinds: members })
    })
    afterAll(() => cluster?.destroy())

    test('reports a healthy cluster, then one member down, then a lost quorum, with authentication', async () => {
      const [one, two, three] = cluster.members
      if (one === undefined || two === undefined || three === undefined) throw new Error('three')
      const whole = await doctor([one.clientUrl])
      expect(whole.stdout).not.toMatch(/BROKEN|unreachable/)
      expect(whole.stdout).toContain(`${two.name}`)
      await cluster.ctl(['user', 'add', 'root:secret'])
      await cluster.ctl(['user', 'grant-role', 'root', 'root'])
      await cluster.ctl(['auth', 'enable'])
      await three.kill()
      const ask = (): Promise<Output> => doctor([one.clientUrl], '--user', 'root:secret')
      let degraded = await ask()
      // Authentication fails until a new leader is elected.
      for (let look = 0; look < 20 && degraded.stdout === ''; look += 1) degraded = await ask()
      expect(degraded.code).toBe(6)
      expect(degraded.stdout).toMatch(new RegExp(`BROKEN {2}${three.name}: It is unreachable`))
      expect(degraded.stdout).toContain('2 of 3 voters respond: if one more fails, writes stop')
      await two.kill()
      const lost = await doctor([three.clientUrl, one.clientUrl], '--user', 'root:secret')
      expect(lost.code).toBe(6)
      // etcd 3.7 members report nothing to unauthenticated clients.
      const isKnown = members[0] === 'etcd'
      expect(isKnown ? lost.stdout : lost.stderr).toContain(
        isKnown
          ? 'BROKEN  cluster: There is no quorum: 1 of 3 voters respond'
          : 'the quorum is lost',
      )
    })
  })
}

describeWith(['daemon'], 'doctor over TLS', () => {
  let cluster: Cluster
  let flags: readonly string[]
  beforeAll(async () => {
    const authority = await Authority.create(temporaryDirectory('doctor-ca'))
    const { certFile, keyFile } = await authority.issue('member')
    flags = ['--cacert', authority.caFile, '--cert', certFile, '--key', keyFile]
    const tls = ['--cert-file', certFile, '--key-file', keyFile, '--client-cert-auth']
    cluster = new Cluster({
      name: 'doctor-tls',
      scheme: 'https',
      flags: [
        ...[...tls, '--trusted-ca-file', authority.caFile, '--peer-cert-file', certFile],
        ...['--peer-key-file', keyFile, '--peer-trusted-ca-file', authority.caFile],
      ],
    })
    await cluster.startAll(['ours'])
  })
  afterAll(() => cluster?.destroy())

  test('reports certificates that expire within a day', async () => {
    let said = await doctor(cluster.endpoints, ...flags)
    for (let look = 0; look < 60 && said.code === 2; look += 1)
      said = await doctor(cluster.endpoints, ...flags)
    expect(said.stdout).toContain('Its server certificate expires in less than a day')
    expect(said.stdout).toContain('Its peer certificate expires')
    expect(said.code).toBe(6)
  })
})
