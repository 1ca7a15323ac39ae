// Goal: the image is the etcd of a kubeadm cluster, and the procedures of docs/operate/kubeadm.md work. Method: a real cluster
// of three control plane nodes, whose etcd pods are not patched. The commands come from the page. A client writes throughout.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  ADMIN_KUBECONFIG,
  joinControlPlane,
  kubectl,
  nodeAddress,
  onNode,
  startCluster,
  stopCluster,
} from './support/cluster.js'
import { ROOT } from './support/command.js'
import { buildEtcdImage, buildKubeadmImage, type Image } from './support/images.js'
import { Writer } from './support/writer.js'

const PAGE = readFileSync(join(ROOT, 'docs', 'operate', 'kubeadm.md'), 'utf8')
const NODES = [1, 2, 3]
const PKI = '/etc/kubernetes/pki/etcd'

/** The images that the page names. */
const ETCD = 'registry.k8s.io/etcd:3.6.5-0'
const OURS = 'registry.example.com/etcd:3.7.0-1'
const OURS_UPGRADED = 'registry.example.com/etcd:3.7.0-2'

/** The nodes have no registry and no systemd, and their CoreDNS is not kubeadm's. */
const KUBEADM_WITHOUT_REGISTRY = `kubeadm() {
  case $1/$2 in
    upgrade/apply) command kubeadm "$@" --yes --ignore-preflight-errors all --skip-phases preflight,addon ;;
    upgrade/node) command kubeadm "$@" --skip-phases preflight,addon ;;
    *) command kubeadm "$@" ;;
  esac
}`

/** The first block of commands under a heading of the page. */
function commandsOf(heading: string): string {
  const section = PAGE.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`))
  const commands = /^```sh example\n(.*?)^```/ms.exec(section ?? '')?.[1]
  if (commands === undefined) throw new Error(`The page has no commands under "${heading}".`)
  return commands
}

function shell(node: number, commands: string, args: readonly string[] = [], env = {}) {
  const script = [commandsOf('Run etcdctl'), KUBEADM_WITHOUT_REGISTRY, commands].join('\n')
  // Passed as input, so that the page's pgrep does not see it in the command line of the shell.
  return onNode(node, ['timeout', '15m', 'bash', '-ec', 'eval "$(cat)"', 'bash', ...args], {
    input: script,
    env: { ...env, KUBECONFIG: ADMIN_KUBECONFIG, KUBECACHEDIR: '/run/kubectl' },
  })
}
const follow = (node: number, heading: string) => shell(node, commandsOf(heading))
const etcdctl = (node: number, args: readonly string[]) => shell(node, 'etcdctl "$@"', args)

/** Follows "Record the image", with sed as the editor. */
async function recordImage(image: string): Promise<void> {
  const [repository, tag] = image.split('/etcd:')
  const edits = `s,imageRepository:.*,imageRepository: ${repository},; s,imageTag:.*,imageTag: ${tag},`
  const KUBE_EDITOR = `sed -i '/^ *etcd:/,/^ *imageTag:/ { ${edits} }'`
  await shell(1, commandsOf('Record the image'), [], { KUBE_EDITOR })
}

let image: Image
let writer: Writer
const configMaps: string[] = []

/** Checks the image and the v2 flag of a node, that its API server reads and writes, and that its member has lost nothing. */
async function checkNode(node: number, expectedImage: string): Promise<void> {
  await follow(node, 'Wait for the cluster')
  const local = ['--server', `https://${nodeAddress(node)}:6443`]
  const pod = ['get', 'pod', '--namespace', 'kube-system', `etcd-n${node}`]
  await expect
    .poll(() => kubectl([...local, ...pod, '--output', 'jsonpath={.spec.containers[0].image}']))
    .toBe(expectedImage)
  const status = await etcdctl(node, ['endpoint', 'status', '--write-out', 'fields'])
  expect(status).toContain(`"Version" : "${expectedImage === ETCD ? '3.6' : '3.7'}.`)
  const manifest = await onNode(node, ['cat', '/etc/kubernetes/manifests/etcd.yaml'])
  const v2Flags = manifest.match(/--enable-v2\S*/g) ?? []
  expect(v2Flags).toEqual(expectedImage === ETCD ? [] : ['--enable-v2=false'])

  const name = `step-${configMaps.length}`
  await kubectl([...local, 'create', 'configmap', name])
  configMaps.push(`configmap/${name}`)
  const listed = await kubectl([...local, 'get', 'configmaps', '--chunk-size=2', '--output=name'])
  expect(listed.split('\n')).toEqual(expect.arrayContaining(configMaps))
  await writer.check((args) => etcdctl(node, args))
}

beforeAll(async () => {
  image = await buildKubeadmImage()
  await startCluster({ images: [await buildEtcdImage(ETCD, '3.6')] })
})
afterAll(stopCluster)

test('kubeadm init starts the image as its static pod, unpatched', async () => {
  expect(await kubectl(['get', '--raw', '/readyz/etcd'])).toBe('ok')
  const manifest = await onNode(1, ['cat', '/etc/kubernetes/manifests/etcd.yaml'])
  expect(manifest).toContain(`image: ${image.name}`)
  expect(manifest).not.toContain('runAsUser')

  await kubectl([
    ...['create', 'secret', 'generic', 'writer', `--from-file=${PKI}/ca.crt`],
    `--from-file=tls.crt=${PKI}/healthcheck-client.crt`,
    `--from-file=tls.key=${PKI}/healthcheck-client.key`,
  ])
  writer = await Writer.start({
    namespace: 'default',
    image,
    endpoints: NODES.map((node) => `https://${nodeAddress(node)}:2379`),
    tlsSecret: 'writer',
    hostNetwork: true,
  })
  await checkNode(1, image.name)
})

test('kubeadm join adds two members', async () => {
  for (const node of NODES.slice(1)) {
    await joinControlPlane(node)
    await checkNode(node, image.name)
  }
  const members = await etcdctl(1, ['member', 'list'])
  expect(members.match(/, started, .*, false$/gm)).toHaveLength(NODES.length)
})

test('the cluster goes back to etcd, member by member', async () => {
  await recordImage(ETCD)
  await follow(1, 'Lower the cluster version')
  for (const node of NODES) {
    await follow(node, 'Export a member')
    await checkNode(node, ETCD)
  }
  // etcd rewrites each database, so the next step imports files that this project did not write.
  await etcdctl(1, ['defrag', '--cluster', '--command-timeout', '2m'])
})

test('the image replaces etcd, member by member', async () => {
  await follow(1, 'Save a snapshot')
  await recordImage(OURS)
  for (const node of NODES) {
    await onNode(node, ['ctr', '-n', 'k8s.io', 'images', 'tag', image.name, OURS, OURS_UPGRADED])
    await follow(node, 'Replace a member')
    await checkNode(node, OURS)
  }
})

test('kubeadm upgrade installs a newer image', async () => {
  await follow(1, 'Save a snapshot')
  await recordImage(OURS_UPGRADED)
  for (const node of NODES) {
    await follow(node, node === 1 ? 'Upgrade the first node' : 'Upgrade the other nodes')
    await checkNode(node, OURS_UPGRADED)
  }
})

test('all members have the same keys', async () => {
  await writer.stop()
  const [{ Status }] = JSON.parse(await etcdctl(1, ['endpoint', 'status', '-w', 'json']))
  const command = ['endpoint', 'hashkv', '--cluster', `--rev=${Status.header.revision}`]
  // A compaction between two of the requests changes the hash.
  await expect
    .poll(async () => {
      const lines = (await etcdctl(1, command)).split('\n')
      return [lines.length, new Set(lines.map((line) => line.split(', ')[1])).size]
    })
    .toEqual([NODES.length, 1])
})
