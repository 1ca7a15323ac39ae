/** Runs commands against the private Docker daemon of daemon.sh. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { expect } from 'vitest'
import { ROOT } from '../../interop/support/member-process.js'
import { untilReady } from '../../interop/support/until.js'

/** Kept for the next run. The path must be short enough for a unix socket. */
export const STATE = process.env.DOCKER_TEST_STATE ?? join(ROOT, '.tmp', 'docker')
/** The working directory of all commands. */
export const WORK = join(STATE, 'work')
/** DOCKER_TEST_IMAGE names an image that the daemon already has, and skips the build. */
export const IMAGE = process.env.DOCKER_TEST_IMAGE ?? 'etcd-server'

const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(DOCKER|COMPOSE|ETCD)/.test(name)),
  ),
  DOCKER_HOST: `unix://${STATE}/docker.sock`,
  DOCKER_CONFIG: join(STATE, 'client'),
  HERE: import.meta.dirname,
  STATE,
  IMAGE,
}
/** `inside` runs a program where published ports are reachable. */
const FUNCTIONS = `docker() { /usr/bin/docker "$@"; }
  inside() { nsenter --target "$(cat "$STATE/pid")" --net --mount --wd="$PWD" "$@"; }`

/** Runs a bash script and returns its standard output. Rejects if a command fails. */
export function sh(script: string): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile('bash', ['-ec', `${FUNCTIONS}\n${script}`], { env, cwd: WORK }, (error, stdout) =>
      error === null ? resolve(stdout.trim()) : reject(error),
    )
  })
}

export const logs = (name = 'member'): Promise<string> => sh(`docker logs ${name} 2>&1`)

/** Waits until Docker reports the container as healthy. Fails with its log if it exits. */
export async function untilHealthy(name = 'member'): Promise<void> {
  const state = await untilReady(`${name} is healthy`, async () => {
    const found = await sh(
      `sleep 0.3; docker inspect -f '{{.State.Status}} {{.State.Health.Status}}' ${name}`,
    )
    return /^exited| healthy$/.test(found) && found
  })
  expect(state, (await logs(name)).slice(-1500)).toBe('running healthy')
}

/** Starts a container with the arguments of `docker run`, and waits until it is healthy. */
export async function start(line: string, name = 'member'): Promise<void> {
  await sh(`docker run -d --name ${name} --health-interval 1s ${line}`)
  await untilHealthy(name)
}

/** The log of a container that must fail to start. */
export async function failure(line: string): Promise<string> {
  await sh(`docker run -d --name failing ${line}`)
  expect(await sh('docker wait failing')).toBe('1')
  return sh('docker logs failing 2>&1; docker rm -v failing')
}

export const write = (): Promise<string> => sh('docker exec member etcdctl put kept yes')
export const read = (): Promise<string> =>
  sh('docker exec member etcdctl get kept --print-value-only')

/** Lets Debian's etcd write the key of `read` to a data directory, which then belongs to root. */
export async function writeWithEtcd(directory: string): Promise<void> {
  await sh(`mkdir -p "$(dirname ${directory})"
    unshare --net sh -ec 'ip link set lo up; /usr/bin/etcd --data-dir ${directory} &
      trap "kill $!; wait" EXIT; /usr/bin/etcdctl --command-timeout 60s put kept yes'`)
}
