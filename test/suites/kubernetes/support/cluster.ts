// A kubeadm cluster with real kubelets, whose nodes are namespaces of this machine. test/suites/kubernetes/cluster/cluster.sh runs it,
// unless KUBE_CLUSTER_SCRIPT names another script with the same commands. KUBE_KEEP=true leaves the cluster running after a scenario, and lets the next run use it.
import { resolve } from 'node:path'
import { ROOT, type RunOptions, run } from './command.js'
import { buildKubeadmImage, type Image } from './images.js'

const SCRIPT = resolve(
  ROOT,
  process.env.KUBE_CLUSTER_SCRIPT ?? 'test/suites/kubernetes/cluster/cluster.sh',
)
const KEEP = process.env.KUBE_KEEP === 'true'

/** The administrator's kubeconfig on a control plane node. */
export const ADMIN_KUBECONFIG = '/etc/kubernetes/admin.conf'

/** The address of a node. Nodes are numbered from 1, and only other nodes and pods can reach them. */
export const nodeAddress = (node: number): string => `10.77.0.${node}`

/** Options of {@link startCluster}. */
export interface ClusterOptions {
  /** The number of nodes. The first one runs the control plane, and all of them run pods. Default: 1. */
  readonly nodes?: number
  /** Images to import on every node. */
  readonly images?: readonly Image[]
}

function script(args: readonly string[], options: RunOptions = {}): Promise<string> {
  return run('bash', [SCRIPT, ...args], options)
}

/** Runs a command on a node, in the root of this checkout. Nodes share the files of this machine, except /etc, /opt, /run, /var/lib and /var/log. */
export function onNode(
  node: number,
  command: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  return script(['on', String(node), ...command], options)
}

/** Runs kubectl as the administrator. */
export function kubectl(args: readonly string[], options: RunOptions = {}): Promise<string> {
  return script(['kubectl', ...args], options)
}

/** Creates or updates Kubernetes objects. */
export async function apply(...items: readonly object[]): Promise<void> {
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
  await kubectl(['apply', '--filename', '-'], { input })
}

/** Adds empty volumes for claims. Each node starts with five. */
export async function addVolumes(node: number, count: number): Promise<void> {
  await script(['volumes', String(node), String(count)])
}

/** Adds a control plane node with `kubeadm join`. */
export async function joinControlPlane(node: number): Promise<void> {
  await script(['join', String(node), 'control-plane'])
}

const isRunning = () =>
  onNode(1, ['true']).then(
    () => true,
    () => false,
  )

/** Whether {@link stopCluster} is to stop the cluster. */
let isOwned = false

/** Starts a cluster whose control plane stores its state in the `kubeadm` image of this checkout. Takes a few minutes. */
export async function startCluster({ nodes = 1, images = [] }: ClusterOptions = {}): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error('The Kubernetes scenarios must run as root.')
  const archives = [...images, await buildKubeadmImage()].map(({ archive }) => archive)
  if (await isRunning()) {
    if (!KEEP) {
      throw new Error(
        `A cluster is running. Stop it with \`${SCRIPT} down\`, or set KUBE_KEEP=true.`,
      )
    }
    for (let node = 1; node <= nodes; node += 1) {
      for (const archive of archives) {
        await onNode(node, ['ctr', '--namespace', 'k8s.io', 'images', 'import', archive])
      }
    }
    return
  }
  isOwned = !KEEP
  await script(['up', String(nodes), ...archives])
}

/** Stops the cluster that {@link startCluster} started, and deletes its data. */
export async function stopCluster(): Promise<void> {
  if (isOwned) await script(['down'])
  isOwned = false
}
