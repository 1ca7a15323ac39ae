// Goal: the documentation mentions nothing that does not exist. Method: look up its links, flags,
// commands, metrics and files in the repository.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { describe, expect, test } from 'vitest'
import { FAMILIES } from '../src/api/ops/metric-families.js'
import type { Command } from '../src/cli/command.js'
import { migrateCommand } from '../src/cmd/etcd/migrate-v2/options.js'
import { etcdctl } from '../src/cmd/etcdctl/program.js'
import { etcdutl } from '../src/cmd/etcdutl/commands.js'
import { flagTable, knownFlags } from '../src/config/flags/flag-table.js'
import { discoveryCommand } from '../src/discovery/service-flags.js'
import { grpcProxyCommand } from '../src/proxy/grpc/grpc-proxy-settings.js'
import { gatewayCommand } from '../src/proxy/tcp/gateway-settings.js'

const root = resolve(import.meta.dirname, '..')
const documents = [
  ...readdirSync(root).filter((name) => name.endsWith('.md')),
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name.replaceAll('\\', '/')}`),
].map((name) => ({ name, text: readFileSync(join(root, name), 'utf8') }))

/** Flags of other programs that the documents mention. */
const OF_OTHER_PROGRAMS = new Set([
  'exclude',
  'ignore-failed-read',
  'locks',
  'go_out',
  'go-grpc_out',
  'enable-source-maps',
  'env-file',
  'heap-growing-percent',
  'invocation-count-for-maglev',
  'minimum-invocations-after-ic-update',
  'no-allocation-site-pretenuring',
  'no-concurrent-array-buffer-sweeping',
  'external-memory-accounted-in-global-limit',
  'interrupt-budget',
  'foreground-scripts',
  ...[
    'ignore-scripts',
    'allow-git',
    'ignore-engines',
    'pipe',
    'arch',
    'all',
    'foreground-scripts',
    'network',
    'rm',
    'enable-source-maps',
    'env-file',
    'heap-growing-percent',
    'interrupt-budget',
    'omit',
    'project',
    'full',
    'local',
    'quick',
    'only',
    'short',
    'threads',
    'rounds',
    'expose-gc',
    'seed',
    'sample',
    'trace',
    'count',
    'minutes',
    'help',
    'write-out',
    'max-old-space-size',
    'max-semi-space-size',
    'keep-going',
    'known-bugs',
    'nightly',
    'history',
    'shrink',
    'without',
    'fault',
    'mixed',
    'options',
    'everything',
  ],
  // npm run sim, npm run bench:store, npm run bench:failures
  ...['general', 'lifecycle', 'members', 'gigabytes', 'no-etcd', 'shared-disk', 'parallel'],
  'return-gigabytes',
  ...['baseline', 'clients', 'periods', 'rate', 'seconds', 'one-port', 'passes', 'threads'],
  // npm run bench:features
  ...['report', 'save', 'seed', 'size'],
  // helm
  ...['create-namespace', 'wait', 'set', 'set-string', 'values', 'reuse-values', 'no-hooks'],
  ...['reset-then-reuse-values', 'force-conflicts', 'take-ownership'],
  // kubectl
  ...['replicas', 'for', 'from-file', 'from-literal', 'cascade'],
  ...['endpoints', 'lease', 'peer-urls', 'prefix', 'learner', 'backup-dir', 'with-v3'],
  ...[
    'cacert',
    'cert',
    'key',
    'fcntl',
    'global',
    'init',
    'from',
    'start-period',
    'interval',
    'purge',
    'read-only',
    'build-arg',
    'timeout',
  ],
  // start-stop-daemon
  ...['exec', 'pidfile', 'startas'],
  // git
  'unshallow',
  // age
  'decrypt',
  // kubeadm, ctr, docker
  ...['config', 'control-plane', 'entrypoint', 'mount', 'target'],
  // apt-get, and the runner of etcd's end-to-end suite
  ...['no-install-recommends', 'run', 'server', 'ctl'],
  // npm run release-check
  ...['restart', 'list', 'keep-going'],
  // npm run archive, sha256sum, tar
  ...['packages', 'node', 'check', 'strip-components'],
  // useradd, systemctl
  ...['system', 'home-dir', 'shell', 'now', 'no-block'],
  // etcdctl
  ...['print-value-only', 'insecure-skip-tls-verify', 'path', 'read', 'readwrite', 'roles'],
  // examples/Dockerfile
  ...['unpacked', 'out', 'packages', 'uid', 'create-home'],
])

/** Complete flags: `--name`, not part of a word and not npm's `--` separator. */
const flagsIn = (text: string): string[] =>
  [...text.matchAll(/(?<![\w-])--([a-z][\w.-]*\w)/g)].map((match) => match[1] ?? '')

/** Flags of a command and of all its subcommands. */
const flagNamesBelow = (command: Command<unknown>): string[] => {
  const { flags = [], sharedFlags = [], commands = [] } = command
  return [
    ...[...flags, ...sharedFlags].map(({ name }) => name),
    ...commands.flatMap(flagNamesBelow),
  ]
}

/** How GitHub names the anchor of a heading. */
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, '')
    .replaceAll(' ', '-')

const anchorsOf = (text: string): string[] =>
  [...text.matchAll(/^#+ (.+)$/gm)].map((match) => anchorOf(match[1] ?? ''))

/** An upgrade step has to name them. */
const REMOVED_METRICS = ['etcd_server_v2_unprotected']

test('the main documents exist', () => {
  expect(documents.map(({ name }) => name)).toEqual(
    expect.arrayContaining([
      ...['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md', 'CHANGELOG.md'],
      ...[
        'docs/operate/install.md',
        'docs/reference/configuration.md',
        'docs/reference/errors.md',
        'docs/reference/benchmarks.md',
      ],
    ]),
  )
})

describe.each(documents.map(({ name, text }) => [name, text] as const))('%s', (name, text) => {
  test('has no broken links', () => {
    const broken: string[] = []
    for (const match of text.matchAll(/\]\(([^)\s]+)\)/g)) {
      const target = match[1] ?? ''
      if (/^[a-z]+:/.test(target)) continue
      const [path = '', anchor] = target.split('#')
      const file = path === '' ? join(root, name) : resolve(root, dirname(name), path)
      const isThere = existsSync(file)
      const hasAnchor =
        anchor === undefined || (isThere && anchorsOf(readFileSync(file, 'utf8')).includes(anchor))
      if (!isThere || !hasAnchor) broken.push(target)
      expect(relative(root, file).startsWith('..')).toBe(false)
    }
    expect(broken).toEqual([])
  })

  test('names flags that exist', () => {
    const known = new Set(
      knownFlags
        .map((flag) => flag.name as string)
        .concat(
          [
            gatewayCommand,
            grpcProxyCommand,
            discoveryCommand,
            migrateCommand,
            etcdutl,
            etcdctl,
          ].flatMap(flagNamesBelow),
        ),
    )
    const isPart = (flag: string): boolean => [...known].some((one) => one.startsWith(`${flag}-`))
    const strangers = flagsIn(text).filter(
      (flag) => !known.has(flag) && !OF_OTHER_PROGRAMS.has(flag) && !isPart(flag),
    )
    expect(strangers).toEqual([])
  })

  test('names metrics and npm scripts that exist', () => {
    const metrics = [...text.matchAll(/`((?:etcd|grpc_server|os_fd)_[a-z0-9_]+)`/g)].map(
      (match) => match[1] ?? '',
    )
    const removed = name === 'CHANGELOG.md' ? REMOVED_METRICS : []
    expect(metrics.filter((one) => !(one in FAMILIES || removed.includes(one)))).toEqual([])
    const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
      readonly scripts: Readonly<Record<string, string>>
    }
    const scripts = [...text.matchAll(/npm run ([\w:-]+)/g)].map((match) => match[1] ?? '')
    expect(scripts.filter((script) => manifest.scripts[script] === undefined)).toEqual([])
  })

  test('names files of the repository that exist', () => {
    const files = [...text.matchAll(/`((?:src|test|bench|docs|tools|bin|proto)\/[\w./-]+)`/g)].map(
      (match) => match[1] ?? '',
    )
    expect(files.filter((file) => !existsSync(join(root, file)))).toEqual([])
  })

  test('has no TODO or placeholder text', () => {
    expect(text).not.toMatch(/\bTODO\b|\bTBD\b|\bFIXME\b|lorem ipsum/i)
  })
})

test('the example files name flags and variables that exist', () => {
  const text = readdirSync(join(root, 'examples'), { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name }) => readFileSync(join(root, 'examples', name), 'utf8'))
    .join('\n')
  const variables = [...text.matchAll(/\bETCD_([A-Z_]+)\b/g)].map(([, name = '']) =>
    name.toLowerCase().replaceAll('_', '-'),
  )
  const known = new Set(flagTable.map(({ name }) => name as string))
  const ofMember = flagsIn(text).filter((flag) => !OF_OTHER_PROGRAMS.has(flag))
  expect(variables.length + ofMember.length).toBeGreaterThan(20)
  const strangers = [...variables, ...ofMember].filter((name) => !known.has(name))
  expect(strangers).toEqual([])
})

test('every directory of src is in the table of layers', () => {
  const architecture = documents.find(({ name }) => name === 'ARCHITECTURE.md')?.text ?? ''
  const directories = readdirSync(join(root, 'src'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && readdirSync(join(root, 'src', entry.name)).length > 0)
    .map((entry) => entry.name)
  const table = architecture.slice(architecture.indexOf('| level |'))
  expect(directories.filter((directory) => !table.includes(`\`${directory}/\``))).toEqual([])
})

test('every runtime dependency is justified in ARCHITECTURE.md', () => {
  const architecture = documents.find(({ name }) => name === 'ARCHITECTURE.md')?.text ?? ''
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly dependencies: Readonly<Record<string, string>>
  }
  const missing = Object.keys(dependencies).filter(
    (name) => !architecture.includes(`| \`${name}\` |`),
  )
  expect(missing).toEqual([])
})
