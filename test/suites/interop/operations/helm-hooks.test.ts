// Goal: the chart's upgrade hook and start script keep the quorum, also when the hook is interrupted. Method: the rendered
// containers run as local processes in a private network that has the pods' DNS names. The tests build on each other.
import type { ChildProcess } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { type Container, containerOf, render } from '../support/helm.js'
import { endingOf, ROOT, spawnLogged } from '../support/member-process.js'
import { PrivateNetwork } from '../support/private-network.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

type Variables = Readonly<Record<string, string>>
interface Running {
  readonly child: ChildProcess
  readonly output: () => string
}

const ORDINALS = [0, 1, 2]
const addressOf = (ordinal: number): string => `127.0.0.${10 + ordinal}`
const VALUES = { auth: { jwt: { enabled: false } } }
const PATIENT_ETCDCTL = { ETCDCTL_DIAL_TIMEOUT: '30s', ETCDCTL_COMMAND_TIMEOUT: '30s' }
const PATH = [join(ROOT, 'bin'), dirname(process.execPath), process.env.PATH].join(':')

describeWith(['daemon', 'helm', 'dnsmasq', 'unshare', 'ip'], "the Helm chart's scripts", () => {
  const started: Running[] = []
  const pods = new Map<number, Running>()
  let directory: string
  let network: PrivateNetwork
  let release: ReadonlyMap<string, unknown>

  /** Runs a container. `variables` stand in for its references to ConfigMaps and Secrets. */
  function start(container: Container, variables: Variables, ordinal = 0): Running {
    const adapt = (text: string): string =>
      text
        .replaceAll('$(POD)', `db-${ordinal}`)
        .replaceAll('$(NAMESPACE)', 'apps')
        .replace('0.0.0.0', addressOf(ordinal))
        .replace('/data/etcd', join(directory, `db-${ordinal}`))
        .replace('/opt/etcd-server/entrypoint', 'etcd')
        .replaceAll('/dev/termination-log', join(directory, 'termination-log'))
    const { command, args = [], env } = container
    const literals = env.flatMap(({ name, value }) => (value ? [[name, adapt(value)]] : []))
    const log = join(directory, `${started.length}.log`)
    const child = spawnLogged([...network.within, ...[...command, ...args].map(adapt)], {
      log,
      cwd: directory,
      isGroup: true,
      environment: { PATH, ...PATIENT_ETCDCTL, ...Object.fromEntries(literals), ...variables },
    })
    const running = { child, output: () => readFileSync(log, 'utf8') }
    started.push(running)
    return running
  }

  async function kill(running: Running | undefined): Promise<void> {
    const child = running?.child
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
    process.kill(-child.pid, 'SIGKILL')
    await endingOf(child)
  }

  function startPod(ordinal: number, variables: Variables = {}): Running {
    const { data } = release.get('ConfigMap/db-members') as { data: Variables }
    const container = containerOf(release.get('StatefulSet/db'))
    const pod = start(container, { ...data, POD: `db-${ordinal}`, ...variables }, ordinal)
    pods.set(ordinal, pod)
    return pod
  }

  async function etcdctl(args: string, ordinal = 0): Promise<string> {
    const flags = [
      `--endpoints=${addressOf(ordinal)}:2379`,
      '--dial-timeout=15s',
      '--command-timeout=15s',
    ]
    const program = [process.execPath, join(ROOT, 'bin/etcdctl')]
    return (await network.run([...program, ...flags, ...args.split(' ')])).stdout
  }
  const healthy = (ordinal: number) =>
    untilReady(`db-${ordinal} is healthy`, () => etcdctl('get key', ordinal))
  const memberNames = async () => (await etcdctl('member list')).match(/(?<=, )db-\d/g)?.sort()

  async function startHook(replicas: number, variables: Variables): Promise<Running> {
    const job = (await render({ ...VALUES, replicas })).get('Job/db-scale-down')
    return start(containerOf(job), {
      NAMESPACE: 'apps',
      REPLICAS: '3',
      SETTLE_SECONDS: '0',
      ...variables,
    })
  }

  /** The exit code of the hook, and the last line of its output before the advice about rollbacks. */
  async function hook(replicas: number, variables: Variables = {}): Promise<string> {
    const { child, output } = await startHook(replicas, variables)
    const { code } = await endingOf(child)
    const lines = output()
      .replace(/^If this was a rollback.*/m, '')
      .trim()
      .split('\n')
    return `${code}: ${lines.at(-1)}`
  }
  const PASSES = '0: No member has to be removed.'
  const IMPATIENT = { TIMEOUT_SECONDS: '0' }

  beforeAll(async () => {
    directory = temporaryDirectory('helm-hooks')
    const records = ORDINALS.map((n) => `--host-record=db-${n}.db.apps.svc,${addressOf(n)}`)
    network = await PrivateNetwork.start(directory, ['--local=/svc/', ...records])
    release = await render(VALUES)
    for (const ordinal of ORDINALS) startPod(ordinal)
    for (const ordinal of ORDINALS) await healthy(ordinal)
  })

  afterAll(async () => {
    for (const running of started) await kill(running)
    await network.destroy()
    rmSync(directory, { recursive: true })
  })

  test('reject a rollout until the readiness of the members has settled', async () => {
    await expect
      .poll(() => hook(3, { ...IMPATIENT, SETTLE_SECONDS: '3600' }), { timeout: 60_000 })
      .toMatch(/^1: .*members are still restarting/)
    expect(await hook(3)).toBe(PASSES)
  })

  test('allow a rollout while the last member is down, since it is replaced first', async () => {
    await kill(pods.get(2))
    expect(await hook(3)).toBe(PASSES)
  })

  test('start a member although an interrupted scale-down excludes it', async () => {
    const pod = startPod(2, { SCALING_TO: '1' })
    await healthy(2)
    expect(pod.output()).not.toContain('was removed by a scale-down')
  })

  test('reject a revision without the root password while authentication is enabled', async () => {
    const previous = { HAS_JOIN_USER: 'true' }
    for (const ordinal of ORDINALS) await healthy(ordinal)
    await expect.poll(() => hook(3, previous), { timeout: 60_000 }).toBe(PASSES)
    for (const args of ['user add root:secret', 'role add root', 'user grant-role root root'])
      await etcdctl(args)
    await etcdctl('auth enable')
    expect(await hook(3, previous)).toMatch(/^1: .*this revision has no auth.secretName/)
    const login = { ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'secret' }
    expect(await hook(3, { ...previous, ...login })).toBe(PASSES)
    await etcdctl('--user=root:secret auth disable')
  })

  test('reject a rollout that would stop a second member', async () => {
    await kill(pods.get(1))
    await expect
      .poll(() => hook(3, IMPATIENT), { timeout: 60_000 })
      .toMatch(/^1: .*db-1 is not ready, and a rolling update would stop another member/)
  })

  test('finish an interrupted scale-down, and remove the dead member first', async () => {
    const interrupted = await startHook(1, {})
    await untilReady('a member is removed', () =>
      /removed from|reduced to/.test(interrupted.output()),
    )
    await kill(interrupted)
    // Only the member list shows that members are left to remove.
    await expect.poll(() => hook(1, { REPLICAS: '1' }), { timeout: 60_000 }).toMatch(/^0: /)
    expect(await memberNames()).toEqual(['db-0'])
    await healthy(0)
  })

  test('keep a removed member out for a limited time, and announce its return to the hook', async () => {
    await kill(pods.get(2))
    const { output } = startPod(2, { SCALING_TO: '1', REJOIN_DELAY_SECONDS: '3600' })
    await untilReady('the start script has decided', () => output() !== '')
    expect(output()).toContain('db-2 was removed by a scale-down')
    expect(await hook(1)).toBe('0: The cluster has been reduced to 1 members.')
    expect(await memberNames()).toEqual(['db-0'])

    const due = { SCALING_TO: '1', REJOIN_DELAY_SECONDS: '0' }
    await kill(pods.get(2))
    startPod(2, { ...due, REJOIN_NOTICE_SECONDS: '3600' })
    await expect
      .poll(() => hook(1, IMPATIENT), { timeout: 60_000 })
      .toMatch(/^1: A surplus member could not be removed/)

    await kill(pods.get(2))
    startPod(2, { ...due, REJOIN_NOTICE_SECONDS: '0' })
    await healthy(2)
    expect(await memberNames()).toEqual(['db-0', 'db-2'])
  })
})
