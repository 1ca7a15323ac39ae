// Builds images as archives that the cluster's nodes can import. PACKAGING_IMAGES names the directory of podman's storage, which is
// shared with `npm run release-check -- packaging`. KUBE_REUSE_IMAGES=true uses the archives of the previous run, whatever has changed since.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { LAST_RELEASE } from '../../../../tools/check/releases.mjs'
import { onPath } from '../../interop/support/member-process.js'
import { ROOT, run } from './command.js'

const STORAGE = process.env.PACKAGING_IMAGES ?? join(ROOT, '.tmp', 'packaging')
const ARCHIVES = join(ROOT, '.tmp', 'kubernetes')

/** The version of this checkout. */
export const VERSION: string = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).version

/** A built image. */
export interface Image {
  /** The name by which pods refer to the image. */
  readonly name: string
  /** The path of its archive. */
  readonly archive: string
}

const archiveOf = (name: string) => join(ARCHIVES, `${name.replaceAll(/[/:]/g, '_')}.tar`)

async function build(name: string, checkout: string, options: readonly string[]): Promise<Image> {
  const archive = archiveOf(name)
  if (process.env.KUBE_REUSE_IMAGES === 'true' && existsSync(archive)) return { name, archive }
  const script = join(ROOT, 'test', 'suites', 'packaging', 'support', 'image.sh')
  await run(script, [STORAGE, checkout, '--tag', name, ...options])
  const env = {
    CONTAINERS_CONF: join(STORAGE, 'containers.conf'),
    CONTAINERS_STORAGE_CONF: join(STORAGE, 'storage.conf'),
  }
  const partial = `${archive}.partial`
  mkdirSync(ARCHIVES, { recursive: true })
  rmSync(partial, { force: true })
  await run('podman', ['save', '--quiet', '--output', partial, name], { env })
  renameSync(partial, archive)
  return { name, archive }
}

/** Builds this checkout as `etcd-server:TAG`. `options` are passed to `podman build`. */
export function buildImage(tag: string): Promise<Image> {
  return build(`docker.io/library/etcd-server:${tag}`, ROOT, [])
}

/** Builds the `kubeadm` target of this checkout, under the name that the cluster's kubeadm configuration has. */
export function buildKubeadmImage(): Promise<Image> {
  return build('example.test/ours/etcd:3.7.0', ROOT, ['--target', 'kubeadm'])
}

/** Builds an image from a temporary directory, which `fill` populates with `examples/Dockerfile` and its context. */
async function buildFrom(name: string, fill: (directory: string) => Promise<void>): Promise<Image> {
  mkdirSync(ARCHIVES, { recursive: true })
  const directory = mkdtempSync(join(ARCHIVES, 'context-'))
  try {
    await fill(directory)
    return await build(name, directory, [])
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Builds the last release with its own Dockerfile as `etcd-server:VERSION`, unless an earlier run has built that tag. */
export async function buildReleasedImage(): Promise<Image> {
  const name = `docker.io/library/etcd-server:${LAST_RELEASE.version}`
  if (existsSync(archiveOf(name))) return { name, archive: archiveOf(name) }
  return buildFrom(name, async (directory) => {
    const tar = join(directory, 'source.tar')
    await run('git', ['archive', '--output', tar, LAST_RELEASE.commit])
    await run('tar', ['-C', directory, '-xf', tar])
    rmSync(tar)
  })
}

/** Builds a stand-in for etcd's own image from `etcd-VERSION` and `etcdctl-VERSION` on the PATH. */
export function buildEtcdImage(name: string, version: string): Promise<Image> {
  return buildFrom(name, async (directory) => {
    for (const program of ['etcd', 'etcdctl']) {
      const path = onPath(`${program}-${version}`)
      if (path === '') {
        throw new Error(
          `${program}-${version} is not on the PATH. Build it with test/suites/external/etcd.sh.`,
        )
      }
      copyFileSync(path, join(directory, program))
    }
    mkdirSync(join(directory, 'examples'))
    const dockerfile = 'FROM debian:13-slim\nCOPY etcd etcdctl /usr/local/bin/\n'
    writeFileSync(join(directory, 'examples', 'Dockerfile'), dockerfile)
  })
}
