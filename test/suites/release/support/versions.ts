/** Switches the members of a test cluster between the working tree and an earlier release. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { API_VERSION } from '../../../../src/base/version.js'
import type { Cluster } from '../../interop/support/cluster.js'
import {
  type MemberKind,
  MemberProcess,
  onPath,
  ROOT,
} from '../../interop/support/member-process.js'
import { ofClusterVersion } from '../../interop/support/scenarios/v2-content.js'

/** The etcdctl that belongs to a version. It matters where the client encodes the stored data, as for tenants. */
export const etcdctlOf = (kind: MemberKind): string =>
  kind === 'ours' ? join(ROOT, 'bin/etcdctl') : onPath(`etcdctl-${kind}`)

/** Runs the etcdutl of the working tree or of a release. Resolves to its output, and rejects with its error. */
export async function etcdutl(kind: MemberKind, ...args: readonly string[]): Promise<string> {
  const program = kind === 'ours' ? join(ROOT, 'bin/etcdutl') : onPath(`etcdutl-${kind}`)
  return (await promisify(execFile)(program, args)).stdout
}

/** Starts `kind` on the data directory of a stopped member, and waits until the cluster is healthy. */
export async function restartAs(
  cluster: Cluster,
  stopped: MemberProcess,
  kind: MemberKind,
): Promise<MemberProcess> {
  const member = new MemberProcess({ ...stopped.options, kind })
  cluster.members[cluster.members.indexOf(stopped)] = member
  member.start(cluster.joinFlags())
  await cluster.healthy()
  return member
}

/** The etcd version that the first member implements, as `3.7`. */
export async function apiVersionOf(cluster: Cluster): Promise<string> {
  const response = await fetch(`${cluster.endpoints[0]}/version`)
  const { etcdserver } = (await response.json()) as { etcdserver: string }
  return etcdserver.split('.').slice(0, 2).join('.')
}

export async function untilClusterVersion(cluster: Cluster, version: string): Promise<void> {
  for (const member of cluster.members) await ofClusterVersion(member, `${version}.0`)
}

/** Lowers the cluster version one minor version at a time, so that a release that implements `target` can start again. */
export async function downgradeTo(
  cluster: Cluster,
  target: string,
  flags: readonly string[] = [],
): Promise<void> {
  const minorOf = (version: string): number => Number(version.split('.')[1])
  for (let minor = minorOf(API_VERSION) - 1; minor >= minorOf(target); minor--) {
    await cluster.ctl([...flags, 'downgrade', 'enable', `3.${minor}`], {
      program: etcdctlOf('ours'),
    })
    await untilClusterVersion(cluster, `3.${minor}`)
  }
}
