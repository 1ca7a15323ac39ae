// Goal: a setup for another etcd image, or for an earlier release, serves the same data with this
// image, or prints steps that keep the data. Method: run the setups under a private Docker daemon.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../../tools/check/releases.mjs'
import { onPath } from '../../interop/support/member-process.js'
import { untilReady } from '../../interop/support/until.js'
import { COMPOSE_SETUPS } from './compose-setups.js'
import {
  failure,
  IMAGE,
  logs,
  read,
  sh,
  start,
  untilHealthy,
  WORK,
  write,
  writeWithEtcd,
} from './docker.js'
import { followSteps } from './follow-steps.js'

const OLD = { image: `etcd-server:${LAST_RELEASE.version}`, commit: LAST_RELEASE.commit }
const DAEMON = '"$HERE/daemon.sh" "$STATE"'
const URLS = '--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://0.0.0.0:2379'
const canRun = process.getuid?.() === 0 && existsSync(onPath('dockerd'))

async function expectDataKept(first: string, second: string): Promise<void> {
  await start(first)
  await write()
  await sh('docker rm -fv member')
  await start(second)
  expect(await read()).toBe('yes')
}

/** Follows the steps for a directory, and checks that the data then outlives its container. */
async function expectStepsWork(directory: string, line: string, value = 'yes'): Promise<void> {
  const changed = await followSteps(directory, line)
  await start(changed)
  expect(await read()).toBe(value)
  expect(await logs()).not.toContain('is not on your volume')
  await sh('docker exec member etcdctl put kept later; docker rm -fv member')
  await start(changed)
  expect(await read()).toBe('later')
}

/** Replaces a container that has the key as `compose up` does, which keeps the anonymous volume. */
async function replace(first: string, second: string): Promise<void> {
  await start(first)
  await write()
  await sh(`docker stop member; docker rename member old
    docker run -d --name member --health-interval 1s --volumes-from old ${second}; docker rm old`)
}

/** Starts a container whose directory already counts as data, as it must if it is on no volume. */
async function startIn(directory: string, line: string): Promise<void> {
  await sh(`mkdir -p seed/member; chmod -R 777 seed
    docker create --name member --health-interval 1s ${line}
    docker cp seed member:${directory}; docker start member`)
  await untilHealthy()
}

const untilStopped = (): Promise<boolean> =>
  untilReady('the member stops', async () => (await logs()).includes('etcd: cannot start'))

describe.skipIf(!canRun)('the image under Docker', () => {
  beforeAll(async () => {
    mkdirSync(WORK, { recursive: true })
    await sh(`${DAEMON} start`)
    await sh(`${DAEMON} build ${OLD.image} ${OLD.commit}`)
    if (process.env.DOCKER_TEST_IMAGE === undefined) await sh(`${DAEMON} build $IMAGE`)
  }, 1_800_000)
  beforeEach(async () => {
    await sh(`for id in $(docker ps -aq); do docker rm -fv $id; done
      for id in $(docker volume ls -q); do docker volume rm $id; done
      rm -rf "$STATE"/work/*; umask 022
      echo 'name: one' >named.yml; echo 'data-dir: data/mine' >relative.yml`)
  })
  afterAll(() => sh(`${DAEMON} stop`))

  test.each([
    `-v new:/etcd-data $IMAGE /usr/local/bin/etcd --data-dir /etcd-data ${URLS}`,
    '-v new:/var/lib/etcd --user 1234:1234 $IMAGE etcd --data-dir=/var/lib/etcd',
    '-v new:/var/lib/etcd $IMAGE',
    '-v new:/var/lib/etcd $IMAGE etcd --data-dir data',
    '-v new:/var/lib/etcd --read-only --entrypoint /usr/local/bin/etcd $IMAGE',
    '-v new:/var/lib/etcd -v "$PWD/named.yml:/a.yml" $IMAGE etcd --config-file a.yml',
    '-v new:/bitnami/etcd -e ALLOW_NONE_AUTHENTICATION=yes $IMAGE',
    '-v new:/bitnami $IMAGE sh -c etcd',
    "-v new:/data $IMAGE sh -c 'etcd --name one'",
    "-v new:/data $IMAGE sh -c 'etcd --name $(hostname)'",
    '-v new:/var/lib/etcd --user 0 $IMAGE --wal-dir wal',
  ])('a new volume outlives its container: %s', (line) => expectDataKept(line, line))

  test.each([
    '-v old:/data $IMAGE',
    '-v old:/data -v other:/var/lib/etcd -v third:/bitnami/etcd $IMAGE',
    '-v old:/data -v other:/var/lib/etcd $IMAGE --data-dir data/mine --wal-dir data/wal',
    '-v old:/data -e ETCD_DATA_DIR=./data --entrypoint etcd $IMAGE',
    '-v old:/data -v "$PWD/relative.yml:/a.yml" $IMAGE --config-file a.yml',
    "-v old:/data $IMAGE sh -c 'cd data && exec etcd'",
    '-v old:/var/lib/etcd -w /var/lib/etcd --user 0 $IMAGE --data-dir data',
    '-v old:/default.etcd -v other:/data --user 0 --entrypoint etcd $IMAGE',
    '-v old:/var/lib/etcd $IMAGE',
    '-v old:/bitnami/etcd --user 0 --entrypoint etcd $IMAGE',
    "-v old:/data $IMAGE sh -c 'etcd --name one'",
    '-v old:/var/lib/etcd -v other:/data $IMAGE --data-dir mine --wal-dir wal',
  ])('an upgrade keeps the data: %s', (line) =>
    expectDataKept(line.replace('$IMAGE', OLD.image), line))

  test.each([
    '--tmpfs /var/lib/etcd',
    '--tmpfs /work -w /work',
  ])('a restart keeps the data beside %s', async (options) => {
    await start(`${options} $IMAGE`)
    await write()
    await sh('docker restart member')
    await untilHealthy()
    expect(await read()).toBe('yes')
  })

  test('a rollback keeps the data', async () => {
    await start('-v store:/var/lib/etcd $IMAGE')
    await write()
    await sh('docker rm -fv member')
    await start(`-v store:/var/lib/etcd ${OLD.image}`)
    expect(await read()).toBe('yes')
  })

  test("a file with indented settings selects etcd's data", async () => {
    await writeWithEtcd('store/mine')
    await sh(`printf '  data-dir: mine\\n  name: default\\n' >a.yml`)
    await start(
      `--user 0 -v "$PWD/store:/var/lib/etcd" -v "$PWD/a.yml:/a.yml" $IMAGE --config-file /a.yml`,
    )
    expect(await read()).toBe('yes')
  })

  describe('the steps of a warning keep the data', () => {
    test.each([
      ['/data/etcd', '--restart always -v store:/bitnami/etcd $IMAGE'],
      ['/data/etcd', '-v "$PWD/of-root:/bitnami" $IMAGE --wal-dir /data/wal'],
      ['/data/mine', '-v store:/var/lib/etcd $IMAGE --data-dir data/mine'],
    ])('in %s, where an earlier container left it: %s', async (directory, line) => {
      // An absolute directory bypasses the image's choice.
      const earlier = line.replace(/ --data-dir \S+/, '').replace('$IMAGE', OLD.image)
      await replace(`${earlier} --data-dir ${directory}`, line)
      await untilHealthy()
      await sh('docker restart member')
      await untilHealthy()
      expect(await read()).toBe('yes')
      await expectStepsWork(directory, line)
    })

    test.each([
      ['/default.etcd', '--rm -v store:/data --user 0 --entrypoint etcd $IMAGE'],
      [
        '/one.etcd',
        '-v store:/data -v "$PWD/named.yml:/a.yml" --user 0 $IMAGE --config-file /a.yml',
      ],
      ['/data/etcd', '-v store:/data --user 0 $IMAGE --wal-dir wal'],
      ['/data/etcd', '-v store:/etcd-data --read-only $IMAGE'],
      [
        '/default.etcd',
        '-v store:/data --user 0 --entrypoint etcd $IMAGE --wal-dir /default.etcd/wal',
      ],
    ])('in %s: %s', async (directory, line) => {
      await startIn(directory, line)
      await write()
      await expectStepsWork(directory, line.replace('--rm ', ''))
    })

    test('of a container that was killed', async () => {
      const line = '-v store:/data --user 0 --entrypoint etcd $IMAGE --name one'
      await startIn('/one.etcd', line)
      await write()
      await sh('docker kill member')
      await expectStepsWork('/one.etcd', line)
    })

    test('in a pod', async () => {
      const line =
        '-e KUBERNETES_SERVICE_HOST=a -v store:/data --user 0 --entrypoint etcd $IMAGE --name one'
      await startIn('/one.etcd', line)
      await write()
      await expectStepsWork('/one.etcd', line)
    })
  })

  describe('the steps of a member that stops keep the data', () => {
    test.each([
      ['$IMAGE', '--restart always -v store:/var/lib/etcd $IMAGE'],
      [
        '-v store:/data --entrypoint etcd $IMAGE',
        '-v store:/data --user 0 --entrypoint etcd $IMAGE',
      ],
      ['$IMAGE', '--user 0 --entrypoint etcd $IMAGE'],
      [
        '-v store:/data $IMAGE',
        '-v store:/data -v "$PWD/named.yml:/a.yml" $IMAGE --config-file /a.yml',
      ],
    ])('after a change from %s to %s', async (first, second) => {
      await replace(first, second)
      await untilStopped()
      await expectStepsWork('/data/etcd', second)
    })

    test.each([
      ['/var/lib/etcd/default.etcd', 'newer'],
      ['/data/etcd', 'yes'],
    ])('in %s, after a trial restore in the container', async (directory, value) => {
      const line = '-v store:/var/lib/etcd $IMAGE'
      await start(line)
      await write()
      await sh(`docker exec member sh -ec 'etcdctl snapshot save /tmp/a.db
        etcdutl snapshot restore /tmp/a.db --data-dir /data/etcd; etcdctl put kept newer'
        docker restart member`)
      await untilStopped()
      await expectStepsWork(directory, line, value)
    })

    test('in /data, where the volume has the data of another mount point', async () => {
      await start('-v store:/etcd-data $IMAGE --data-dir /etcd-data')
      await write()
      const line = '-v store:/data $IMAGE'
      await sh(`docker rm -fv member; docker run -d --name member ${line}`)
      await untilStopped()
      await expectStepsWork('/data', line)
    })
  })

  test('a failed copy resumes the member', async () => {
    const line = '-v store:/etcd-data $IMAGE'
    await startIn('/data/etcd', line)
    await write()
    await sh('docker exec member mkdir /etcd-data/member')
    await expect(followSteps('/data/etcd', line)).rejects.toThrow()
    expect(await read()).toBe('yes')
  })

  test('root members that bypass the entry point can share /data', async () => {
    const line = '-v shared:/data --user 0 --entrypoint etcd $IMAGE'
    await startIn('/one.etcd', `${line} --name one`)
    await write()
    await sh('docker rename member one')
    await startIn('/two.etcd', `${line} --name two`)
    expect(await read()).toBe('')
  })

  test('an upgrade keeps the anonymous volume, and warns about the unused one', async () => {
    await start(`-v unused:/bitnami/etcd ${OLD.image} --data-dir /data/etcd`)
    await write()
    await sh('docker stop member; docker rename member old')
    await start(`--volumes-from old $IMAGE`)
    expect(await read()).toBe('yes')
    expect(await logs()).toContain('/data/etcd is not on your volume')
  })

  test.each([
    ['/var/lib/etcd', 'default.etcd', 0],
    ['/bitnami/etcd', 'data', 1001],
  ])("serves etcd's data in %s/%s after naming its owner", async (mount, directory, user) => {
    await writeWithEtcd(`store/${directory}`)
    await sh(`chown -R ${user} store`)
    const line = `-v "$PWD/store:${mount}" $IMAGE`
    expect(await failure(line)).toContain(`--user ${user}`)
    await start(`--user ${user} ${line}`)
    expect(await read()).toBe('yes')
  })

  test.each([
    [
      '-v one:/var/lib/etcd -v two:/bitnami/etcd $IMAGE',
      'set ETCD_DATA_DIR to /var/lib/etcd/default.etcd',
    ],
    ['-v "$PWD/new:/etcd-data" $IMAGE --data-dir /etcd-data', '--user 0'],
    ['-v "$PWD/new:/var/lib/etcd" $IMAGE --data-dir relative', '--user 0'],
    ['-v store:/data $IMAGE --data-dir one', 'Set --data-dir to /data/one'],
    ['-e ALLOW_NONE_AUTHENTICATION=no $IMAGE', 'set ETCD_ROOT_PASSWORD'],
  ])('%s stops with "%s"', async (line, advice) => {
    expect(await failure(line)).toContain(advice)
  })

  test.each([
    `--entrypoint etcd $IMAGE ${URLS.replaceAll('2379', '4001')}`,
    `$IMAGE sh -c 'etcd --auto-tls ${URLS.replaceAll('http', 'https')}'`,
    '-v "$PWD/named.yml:/etc/a.yml" $IMAGE --config-file /etc/a.yml',
  ])('is healthy, also after a crash: %s', async (line) => {
    await start(line)
    await sh('docker kill member; docker start member')
    await untilHealthy()
  })

  test.each(['entrypoint', 'etcd'])('is unhealthy without a quorum, run by %s', async (program) => {
    await sh(`docker run -d --name member --entrypoint /opt/etcd-server/${program} $IMAGE \
      --data-dir /data --initial-cluster default=http://localhost:2380,other=http://localhost:2381`)
    await untilReady('Raft runs', async () => (await logs()).includes('became'))
    await expect(sh('docker exec member /opt/etcd-server/health')).rejects.toThrow()
    expect(await sh('docker stop -t 60 member >&2; docker wait member')).toBe('0')
  })

  test.each([
    'grpc-proxy start --endpoints $at:2379 --listen-addr 0.0.0.0:23790',
    'grpc-proxy start --endpoints $at:2379 --listen-addr 0.0.0.0:2379',
    'gateway start --endpoints $at:2379',
    '--proxy on --initial-cluster one=http://$at:2380',
  ])('a proxy is healthy, and stops on SIGTERM: %s', async (words) => {
    await start(`$IMAGE sh -c 'etcd --name one --listen-peer-urls http://0.0.0.0:2380 \
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$(hostname -i):2379'`)
    const address = await sh('docker exec member hostname -i')
    await start(`$IMAGE etcd ${words.replace('$at', address)}`, 'proxy')
    expect(await sh('docker stop -t 60 proxy >&2; docker wait proxy')).toBe('0')
  })

  test('saves and restores snapshots with relative paths', async () => {
    await start('$IMAGE')
    await sh(`docker exec member sh -ec 'etcdctl snapshot save snap.db
      etcdutl snapshot restore snap.db --data-dir restored; etcdctl snapshot save data/snap.db'`)
    expect(await sh('docker exec member ls /var/lib/etcd')).toBe('restored\nsnap.db')
    expect(await sh('docker exec member ls /data')).toBe('etcd\nsnap.db')
  })

  test.each([
    '--user 0',
    '--init',
  ])('a job with %s saves and restores on the volume', async (option) => {
    const volume = '-v store:/var/lib/etcd'
    const job = `docker run --rm ${option} ${volume} --network container:member $IMAGE`
    await start('$IMAGE')
    await write()
    await sh(`${job} etcdctl --user root --password secret snapshot save a.db
      ${job} etcdutl snapshot restore a.db --data-dir data; docker rm -fv member`)
    await start(`${option} ${volume} $IMAGE --data-dir data`)
    expect(await read()).toBe('yes')
  })

  test("a script's snapshot reaches the volume with the option that the warning names", async () => {
    await start('$IMAGE')
    const job = (options: string, script: string) =>
      sh(
        `docker run --rm --user 0 -v store:/var/lib/etcd --network container:member ${options} $IMAGE sh -ec '${script}' 2>&1`,
      )
    const warning = await job('', 'etcdctl snapshot save a.db; test -f /a.db')
    const option = /pass (-w \S+) to Docker/.exec(warning)?.[1] ?? ''
    expect(await job(option, 'etcdctl snapshot save a.db; test -f a.db')).not.toContain('warning')
    expect(await job('', 'ls /var/lib/etcd')).toBe('a.db')
  })

  test('a restore beside a volume at /data warns if it misses that volume', async () => {
    await start('-v store:/data $IMAGE')
    await write()
    await sh('docker exec member etcdctl snapshot save /data/a.db; docker rm -f member')
    const line = '-v store:/data $IMAGE etcdutl snapshot restore /data/a.db'
    expect(await sh(`docker run --rm ${line} 2>&1`)).toContain('use an absolute path')
    await sh(`docker run --rm ${line} --data-dir /data/restored`)
    await start('-v store:/data $IMAGE --data-dir /data/restored')
    expect(await read()).toBe('yes')
  })

  test('restores into a volume at /default.etcd', async () => {
    await start('-v saved:/data $IMAGE')
    await write()
    const volume = '-v "$PWD/store:/default.etcd"'
    await sh(`docker exec member etcdctl snapshot save /data/a.db; docker rm -f member
      install -d -o 1000 store
      docker run ${volume} -v saved:/data $IMAGE etcdutl snapshot restore /data/a.db`)
    await start(`${volume} $IMAGE`)
    expect(await read()).toBe('yes')
  })

  test.each(COMPOSE_SETUPS)('compose: $title', async (setup) => {
    const up = (changes: object): Promise<string> => {
      const common = { image: IMAGE, healthcheck: { interval: '1s' }, ...changes }
      const services = Object.entries(setup.services).map(([name, service]) => [
        name,
        { ...common, container_name: name, ...service },
      ])
      const file = { services: Object.fromEntries(services), volumes: { store: {} } }
      writeFileSync(join(WORK, 'docker-compose.yml'), JSON.stringify(file))
      return sh('docker-compose up -d')
    }
    if (setup.existingData !== undefined) await writeWithEtcd(setup.existingData)
    await up({})
    if (setup.needsRoot) {
      expect(await sh('docker wait member')).toBe('1')
      expect(await logs()).toContain('--user 0')
      await up({ user: '0' })
    }
    for (const name of Object.keys(setup.services)) await untilHealthy(name)
    if (setup.existingData === undefined) await write()
    if (!setup.isEphemeral) await sh('docker-compose down; docker-compose up -d')
    await untilHealthy()
    expect(await read()).toBe('yes')
  })

  test('works with @testcontainers/etcd', { timeout: 600_000 }, async () => {
    // The package needs a newer Node.js than this project does, so it runs on the image's.
    await sh(`npm install --prefix . --ignore-scripts --no-audit @testcontainers/etcd@12.1.0
      cp "$HERE/testcontainers.cjs" .; docker cp "$(docker create $IMAGE):/opt/etcd-server/node" .`)
    const variables =
      'HOME="$PWD" LD_LIBRARY_PATH=node/lib TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1'
    expect(await sh(`inside env ${variables} node/bin/node testcontainers.cjs $IMAGE`)).toBe('yes')
  })
})
