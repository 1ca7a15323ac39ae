// Goal: a setup for another etcd image, or for 0.13.0, serves the same data with this image, or
// stops and names the change to make. Method: run the setups under a private Docker daemon.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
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

/** The last release whose image ignored the volumes of other images. */
const OLD = { image: 'etcd-server:0.13.0', commit: '442d9d5f' }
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

describe.skipIf(!canRun)('the image under Docker', () => {
  beforeAll(async () => {
    mkdirSync(WORK, { recursive: true })
    await sh(`${DAEMON} start; ${DAEMON} build ${OLD.image} ${OLD.commit}`)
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
  ])('an upgrade keeps the data: %s', (line) =>
    expectDataKept(line.replace('$IMAGE', OLD.image), line))

  test('root members that bypass the entry point can share /data', async () => {
    const line = '-v shared:/data --user 0 --entrypoint etcd $IMAGE'
    await start(`${line} --name one`)
    await write()
    await sh('docker rename member one')
    await start(`${line} --name two`)
    expect(await read()).toBe('')
  })

  test('an upgrade keeps the anonymous volume, and warns about the unused one', async () => {
    const variable = '-e ALLOW_NONE_AUTHENTICATION=no'
    await start(`-v unused:/bitnami/etcd ${variable} ${OLD.image}`)
    await write()
    await sh('docker stop member; docker rename member old')
    await start(`--volumes-from old ${variable} $IMAGE`)
    expect(await read()).toBe('yes')
    expect(await logs()).toContain('not the volume for /bitnami/etcd/data')
    expect(await logs()).toContain('set ETCD_ROOT_PASSWORD')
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
    ['-v one:/var/lib/etcd -v two:/bitnami/etcd $IMAGE', 'Set ETCD_DATA_DIR'],
    ['-v "$PWD/new:/etcd-data" $IMAGE --data-dir /etcd-data', '--user 0'],
    ['-v "$PWD/new:/var/lib/etcd" $IMAGE --data-dir relative', '--user 0'],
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
