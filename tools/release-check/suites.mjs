/**
 * The suites of `npm run release-check`. The runner starts the shortest first.
 *
 * `description` is printed by --list, and names the packages that tools/ci/install-packages.sh does not install.
 * `command` is a bash command, in which "$@" stands for the suite's own arguments. `minutes` is a rough duration on 2 vCPUs.
 * `needs` lists `root`, programs on the PATH, and paths. `files` lists the suite's own files by the start of their paths; the
 * files that they import count too. An `isHeavy` suite keeps the CPU busy and has no tight deadline, so it runs alongside the
 * other heavy suites. An `isOptional` suite runs only by name or with --all.
 */
import { existsSync, readFileSync } from 'node:fs'

/** The default reporter prints nothing until a file ends, which can take an hour. */
const vitest = (project, files = '') =>
  `vitest run --reporter=verbose --project ${project} ${files} "$@"`
const faults = vitest('crash', 'test/suites/crash/faults.test.ts')
const smallMemory = vitest('memory', 'test/suites/memory/small-memory.test.ts')
/** The limit is the supported minimum of 512 MiB. Long rounds of large values would fill the quota. */
const memory = (rounds) => `export MEMORY_CGROUP=required SMALL_MEMORY_ROUNDS=${rounds}
  SMALL_MEMORY_LOAD_MS=20000 ${smallMemory} &&
  SMALL_MEMORY_VALUE_BYTES=300000 ${smallMemory}`
const fullRestarts = vitest('memory', 'test/suites/memory/restart-when-full.test.ts')
const floods = `MEMORY_CGROUP=required FLOOD_FACTOR=10 ${vitest('memory', 'test/suites/memory/floods-in-little-memory.test.ts')}`
/** Gives client threads to the members that the interop and memory tests start. */
const THREADS = 'INTEROP_CLIENT_THREADS=2'
const fuzz = (cases) =>
  `FUZZ_CASES=${cases} INTEROP_LONG=true ${vitest('unit', '--testTimeout=3600000 test/suites/fuzz test/net/grpc/fuzz.test.ts test/member/tenants/tenant-model.test.ts')}`
/** CI runs only a few of the files in this list. */
const SLOW_LIST = 'test/suites/interop/slow-files.txt'
const SLOW_INTEROP = readFileSync(new URL(`../../${SLOW_LIST}`, import.meta.url), 'utf8').replace(
  /\s+/g,
  ' ',
)
/** The files of which CI runs a sample of the cases. The suites `shutdown` and `slow-interop` have the excluded ones. */
const SAMPLED_INTEROP = `$(grep -rlF support/sampled.js test/suites/interop --include='*.test.ts' --exclude-dir=graceful-shutdown | grep -vxFf ${SLOW_LIST})`
/** The newest release of each line between the oldest and the image's, and one that discards the intermediate CAs of clients. */
const TLS_NODES = '22 24 24.21.0'
const TLS_TESTS = '--project slow test/platform/tls test/net/peer/peer-tls.test.ts'
/** These cover the code that uses private APIs of Node.js: HTTP/2, HTTP/1.1 and TLS. */
const PRIVATE_API_INTEROP =
  'test/suites/interop/{api/h2spec,api/watch-session,auth/tls-http-endpoints}.test.ts'
const OTHER_NODES = '.tmp/node-versions'
const onNode = (name, command) => `PATH="$PWD/${OTHER_NODES}/${name}/bin:$PATH" ${command}`
const BUILD_RELEASES = 'test/suites/external/released.sh .tmp/gobin'
/** Linux divides CPU time among sessions first, so `nice` alone would leave a suite half of it. */
const LOW_PRIORITY = 'echo 19 2>/dev/null >/proc/self/autogroup; nice -n 19'

/** Test programs and libraries that the suites start or load by their paths. */
const COMMON_FILES = ['vitest.config.ts', 'test/support/', 'test/suites/interop/support/']
const GO_SUITE_FILES = ['test/suites/external/etcd-suites.sh', 'test/suites/external/etcd.sh']
const RELEASE_FILES = ['test/suites/external/released.sh', 'test/suites/release/releases.txt']
const EVERY_FILE = ['']
const FUZZ_FILES = [
  'test/suites/fuzz/',
  'test/net/grpc/fuzz.test.ts',
  'test/member/tenants/tenant-model',
]
const FAULT_FILES = ['test/suites/crash/faults', 'test/suites/crash/shifted-clock.cjs']
const INTEROP_FILES = ['test/suites/interop/', 'test/suites/external/', 'docs/']

const GO_SUITE = ['root', 'go', 'unshare', 'ip', 'curl']
const ETCD = ['etcd', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7']
const INTEROP_PROGRAMS = [
  ...ETCD,
  'etcd-2.3',
  'go-client',
  'jetcd-client',
  'helm',
  'patroni',
  'chromium',
]
const CGROUP_V2 = '/sys/fs/cgroup/cgroup.subtree_control'
const MEMORY_CGROUP = ['root', existsSync(CGROUP_V2) ? CGROUP_V2 : '/sys/fs/cgroup/memory']
const CONTAINERS = ['root', 'podman', 'runc', 'iptables', 'mmdebstrap']

/** Together, they take about four and a half hours. */
const STANDARD = [
  {
    name: 'e2e',
    description: "etcd's end-to-end tests against this project's programs",
    minutes: 31,
    files: ['test/suites/external/e2e', ...GO_SUITE_FILES],
    needs: [...GO_SUITE, 'etcd-3.6', 'etcdctl-3.6'],
    command: 'test/suites/external/e2e.sh "$@"',
  },
  {
    name: 'robustness',
    description: "etcd's robustness suite, which looks for lost writes and incorrect watches",
    minutes: 4,
    files: ['test/suites/external/robustness', ...GO_SUITE_FILES],
    needs: GO_SUITE,
    command: 'test/suites/external/robustness.sh "$@"',
  },
  {
    name: 'faults',
    description: 'ten minutes of the fault test',
    minutes: 10,
    files: FAULT_FILES,
    needs: ETCD,
    command: `FAULT_SECONDS=\${FAULT_SECONDS:-600} ${faults}`,
  },
  {
    name: 'memory',
    description: 'load and restarts under a memory limit of 512 MiB',
    minutes: 4,
    files: ['test/suites/memory/small-memory.test.ts'],
    needs: MEMORY_CGROUP,
    command: memory(3),
  },
  {
    name: 'floods',
    description: 'request floods under a memory limit of 512 MiB',
    minutes: 4,
    files: ['test/suites/memory/floods-'],
    needs: MEMORY_CGROUP,
    command: floods,
  },
  {
    name: 'shutdown',
    description: 'every case of the graceful shutdown test, without and with client threads',
    minutes: 3,
    files: ['test/suites/interop/api/graceful-shutdown/'],
    needs: ['etcdctl'],
    command: vitest('interop', 'test/suites/interop/api/graceful-shutdown'),
  },
  {
    name: 'robustness-threads',
    description: 'robustness with two client threads',
    minutes: 4,
    files: ['test/suites/external/robustness', ...GO_SUITE_FILES],
    needs: GO_SUITE,
    command: 'test/suites/external/robustness.sh --client-threads 2 "$@"',
  },
  {
    name: 'memory-threads',
    description: 'memory with two client threads and a limit of 1 GiB',
    minutes: 4,
    files: ['test/suites/memory/small-memory.test.ts'],
    needs: MEMORY_CGROUP,
    command: `export ${THREADS} MEMORY_CGROUP=required SMALL_MEMORY_MEBIBYTES=1024
      SMALL_MEMORY_LOAD_MS=60000 ${smallMemory} && SMALL_MEMORY_VALUE_BYTES=300000 ${smallMemory}`,
  },
  {
    name: 'floods-threads',
    description: 'floods with two client threads and a limit of 1 GiB',
    minutes: 8,
    files: ['test/suites/memory/floods-'],
    needs: MEMORY_CGROUP,
    command: `${THREADS} ${floods}`,
  },
  {
    name: 'watches',
    description:
      'large watch events, deletions and the runbook for low memory, under a memory limit',
    minutes: 22,
    files: [
      'test/suites/memory/deletion-',
      'test/suites/memory/watches-',
      'docs/operate/troubleshooting.md',
    ],
    needs: MEMORY_CGROUP,
    command: `MEMORY_CGROUP=required ${vitest('memory', '--maxWorkers=1 test/suites/memory/{deletion,watches}-in-little-memory.test.ts')}`,
  },
  {
    name: 'installation',
    description: 'every installation method, on every supported Node.js version',
    minutes: 9,
    files: [],
    command: 'tools/package/install-ways.sh "$@"',
  },
  {
    name: 'minio',
    description: "backups to MinIO; needs conda-forge's minio-server minio-client",
    minutes: 3,
    files: ['test/suites/interop/storage/minio'],
    needs: ['minio', 'mc'],
    command: `INTEROP_MINIO=true ${vitest('interop', 'test/suites/interop/storage/minio.test.ts')}`,
  },
  {
    name: 'packages',
    description:
      "the archive, a git URL and the Debian package; needs Debian's systemd-container mmdebstrap",
    minutes: 2,
    files: [
      'test/suites/packaging/archive',
      'test/suites/packaging/git-url',
      'test/suites/packaging/debian',
      'test/suites/packaging/support/',
    ],
    needs: ['root', 'systemd-nspawn', 'mmdebstrap', '/usr/bin/etcd'],
    command: vitest('packaging', 'test/suites/packaging/{archive,git-url,debian-package}.test.ts'),
  },
  {
    name: 'simulation',
    description: 'all regression seeds and known bugs of the simulator',
    minutes: 15,
    files: ['test/suites/simulation/'],
    isHeavy: true,
    command: `${LOW_PRIORITY} ${vitest('simulation', '--maxWorkers=1 --testTimeout=7200000')}`,
  },
  {
    name: 'damage',
    description: 'every case of the damage test',
    minutes: 43,
    files: ['test/suites/crash/corruption'],
    isHeavy: true,
    command: vitest('crash', 'test/suites/crash/corruption'),
  },
  {
    name: 'upgrades',
    description: 'upgrades from and rollbacks to all earlier releases',
    minutes: 5,
    files: ['test/suites/release/', 'docs/reference/', 'docs/man/', ...RELEASE_FILES],
    needs: ETCD,
    command: `${BUILD_RELEASES} && ${vitest('release')}`,
  },
  {
    name: 'slow-interop',
    description: 'all of test/suites/interop/slow-files.txt, including downgrades and etcd 2.3',
    minutes: 12,
    files: ['test/suites/interop/', 'test/suites/external/'],
    // Without `needs`, one missing program fails its own file instead of skipping all files.
    command: `INTEROP_LONG=true INTEROP_WORKERS=\${INTEROP_WORKERS:-2} ${vitest('interop', SLOW_INTEROP)}`,
  },
  {
    name: 'docker',
    description:
      "the image under a private Docker daemon: setups for other etcd images, Testcontainers and upgrades; needs Debian's docker.io docker-compose mmdebstrap",
    minutes: 12,
    files: ['test/suites/packaging/docker', 'test/suites/packaging/support/'],
    needs: [
      'root',
      'dockerd',
      '/usr/bin/docker',
      'docker-compose',
      'ip',
      'iptables',
      'mmdebstrap',
      '/usr/bin/etcd',
      '/usr/bin/etcdctl',
    ],
    command: vitest('packaging', 'test/suites/packaging/docker'),
  },
  {
    name: 'unit',
    description: "all unit tests, on the image's Node.js",
    minutes: 2,
    files: EVERY_FILE,
    needs: ['.tmp/node/image/bin/node'],
    command: `PATH="$PWD/.tmp/node/image/bin:$PATH" ${vitest('unit', '--project slow --project alone')}`,
  },
  {
    name: 'integration',
    description: 'all integration tests',
    minutes: 4,
    files: EVERY_FILE,
    command: `EXAMPLES=all ${vitest('integration')}`,
  },
  {
    name: 'crash',
    description: 'the crash tests that damage and faults do not run',
    minutes: 4,
    files: ['test/suites/crash/', 'test/suites/external/go-client'],
    needs: ['root', ...ETCD, 'go-client'],
    command: vitest('crash', "--exclude='test/suites/crash/{corruption/**,faults.test.ts}'"),
  },
  {
    name: 'history',
    description: 'compaction under pressure, under a memory limit of 512 MiB',
    minutes: 2,
    files: ['test/suites/memory/history-'],
    needs: MEMORY_CGROUP,
    command: `MEMORY_CGROUP=required ${vitest('memory', 'test/suites/memory/history-in-little-memory.test.ts')}`,
  },
  {
    name: 'fuzz',
    description: 'a long run of the fuzzers and of the model test of tenants',
    minutes: 1,
    files: FUZZ_FILES,
    command: fuzz(200_000),
  },
  {
    name: 'arm64',
    description:
      "the arm64 archive under emulation; needs Debian's qemu-user libstdc++6-arm64-cross libatomic1-arm64-cross",
    minutes: 2,
    files: ['test/suites/packaging/arm64', 'test/suites/packaging/support/'],
    needs: [
      'qemu-aarch64',
      '/usr/aarch64-linux-gnu/lib/libstdc++.so.6',
      '/usr/aarch64-linux-gnu/lib/libatomic.so.1',
    ],
    command: vitest('packaging', 'test/suites/packaging/arm64.test.ts'),
  },
  {
    name: 'windows',
    description:
      "a fresh checkout under Wine, with the unit tests that depend on the operating system; needs x86-64 and Debian's wine wine64 binutils",
    minutes: 4,
    files: ['test/'],
    needs: ['wine', 'wineserver', 'ld', 'git'],
    command: vitest('packaging', 'test/suites/packaging/windows.test.ts'),
  },
  {
    name: 'full-restarts',
    description:
      'restarts and snapshots of a member that each shape of data has filled, under a memory limit',
    minutes: 20,
    files: ['test/suites/memory/restart-when-full'],
    needs: MEMORY_CGROUP,
    command: `export MEMORY_CGROUP=required FULL_PADDING=0
      FULL_MEBIBYTES=512 FULL_SHAPES=all ${fullRestarts} &&
      FULL_MEBIBYTES=1024 FULL_SHAPES=leased ${fullRestarts}`,
  },
  {
    name: 'browsers',
    description: "the web console; needs Debian's firefox-esr webkit2gtk-driver xvfb",
    minutes: 15,
    files: ['test/suites/browsers/'],
    needs: [
      'etcd',
      'etcdctl',
      'etcd-3.7',
      '/usr/sbin/nginx',
      'chromium',
      'firefox-esr',
      'WebKitWebDriver',
      'Xvfb',
    ],
    command: vitest('browsers'),
  },
  {
    name: 'sampled-interop',
    description: 'every case of the interop files of which CI runs a sample',
    minutes: 25,
    files: INTEROP_FILES,
    needs: INTEROP_PROGRAMS,
    command: `INTEROP_WORKERS=\${INTEROP_WORKERS:-2} ${vitest('interop', SAMPLED_INTEROP)}`,
  },
  {
    name: 'manual',
    description: 'all commands in the manual',
    minutes: 8,
    files: ['README.md', 'docs/', 'examples/', 'tools/check/docs/', 'tools/check/run-docs.mjs'],
    needs: ['root', 'git', 'ip', 'curl', 'openssl', '/usr/bin/etcd'],
    command: 'node tools/check/run-docs.mjs "$@"',
  },
  {
    name: 'node-versions',
    description:
      'the slow, integration and HTTP interop tests on the oldest Node.js, and the TLS tests on Node.js 22 and 24',
    minutes: 8,
    files: EVERY_FILE,
    needs: [...ETCD, 'h2spec'],
    command: `node tools/ci/install-node.mjs ${OTHER_NODES} ${TLS_NODES} &&
      for version in ${TLS_NODES}; do ${onNode('$version', vitest('unit', TLS_TESTS))} || exit; done &&
      ${onNode('oldest', vitest('slow', '--project integration'))} &&
      ${onNode('oldest', vitest('interop', PRIVATE_API_INTEROP))}`,
  },
]

/** Long variants, and suites for a release that changes what they test. */
const OPTIONAL = [
  {
    name: 'soak',
    description: 'three members for two hours, or for SOAK_SECONDS',
    minutes: 120,
    files: ['test/suites/soak/', 'bench/lib/'],
    command: 'node test/suites/soak/soak.mjs "$@"',
  },
  {
    name: 'faults-long',
    description: 'an hour of the fault test',
    minutes: 60,
    files: FAULT_FILES,
    needs: ETCD,
    command: `FAULT_SECONDS=\${FAULT_SECONDS:-3600} ${faults}`,
  },
  {
    name: 'memory-long',
    description: 'memory with ten rounds',
    minutes: 20,
    files: ['test/suites/memory/small-memory.test.ts'],
    needs: MEMORY_CGROUP,
    command: memory(10),
  },
  {
    name: 'fuzz-long',
    description: 'fuzz with five times the inputs',
    minutes: 20,
    files: FUZZ_FILES,
    command: fuzz(1_000_000),
  },
  {
    name: 'faults-kills',
    description: 'the fault test with 200 kills',
    minutes: 15,
    files: FAULT_FILES,
    needs: ETCD,
    command: `FAULT_CLUSTERS=kills ${faults}`,
  },
  {
    name: 'faults-versions',
    description: 'the fault test with members of the last release and etcd 3.7',
    minutes: 10,
    files: [...FAULT_FILES, ...RELEASE_FILES],
    needs: ETCD,
    command: `${BUILD_RELEASES} && FAULT_CLUSTERS=versions FAULT_SECONDS=\${FAULT_SECONDS:-600} ${faults}`,
  },
  {
    name: 'outages',
    description: 'ten minutes of outages under a Go client',
    minutes: 10,
    files: ['test/suites/crash/outages', 'test/suites/external/go-client'],
    needs: ['etcdctl', 'go-client'],
    command: `INTEROP_LONG=true ${vitest('crash', 'test/suites/crash/outages.test.ts')}`,
  },
  {
    name: 'interop',
    description: 'every interop test, with the cases of INTEROP_LONG',
    minutes: 90,
    files: INTEROP_FILES,
    needs: INTEROP_PROGRAMS,
    command: `INTEROP_LONG=true INTEROP_CHECK_PERF=true ${vitest('interop')}`,
  },
  {
    name: 'interop-threads',
    description:
      'every interop file with two client threads; run it if src/net, src/api or src/server has changed',
    minutes: 60,
    files: INTEROP_FILES,
    needs: INTEROP_PROGRAMS,
    command: `${THREADS} ${vitest('interop')}`,
  },
  {
    name: 'simulation-coverage',
    description:
      'the nightly seeds of the simulator, which must reach every fault and coverage marker',
    minutes: 20,
    files: ['test/suites/simulation/'],
    command: 'npm run sim -- --nightly "$@"',
  },
  {
    name: 'differential',
    description: '100 scripts of the differential test',
    minutes: 20,
    files: ['test/suites/interop/differential'],
    needs: ['etcd-3.7'],
    command: `DIFFERENTIAL_SCRIPTS=100 DIFFERENTIAL_SHRINK_SECONDS=900 ${vitest('interop', 'test/suites/interop/differential')}`,
  },
  {
    name: 'odd-input',
    description: 'that no unusual string or number stops a member or keeps it from starting',
    minutes: 20,
    files: ['test/suites/interop/odd-input'],
    needs: ['etcd-3.7'],
    command: `ODD_SCRIPTS=100 ${vitest('interop', 'test/suites/interop/odd-input')}`,
  },
  {
    name: 'bbolt',
    description: "the bbolt reader with corrupt files, and the writer against Go's reader",
    minutes: 20,
    files: ['test/store/bolt/', 'test/suites/interop/storage/bolt-stores'],
    needs: ['etcdutl-3.7'],
    command: `EXAMPLES=all BOLT_FUZZ_RUNS=100000 ${vitest('unit', '--testTimeout=3600000 test/store/bolt/bolt-check.test.ts')} &&
      BOLT_STORES=10000 ${vitest('interop', 'test/suites/interop/storage/bolt-stores.test.ts')}`,
  },
  {
    name: 'packaging',
    description:
      "the archive, a git URL, etcd's systemd units, the Debian package and the image; needs Debian's systemd-container podman runc netavark aardvark-dns iptables mmdebstrap",
    minutes: 15,
    files: ['test/suites/packaging/'],
    needs: [...CONTAINERS, 'systemd-nspawn', 'etcd'],
    command: vitest('packaging', "--exclude '**/{arm64,docker,windows}.test.ts'"),
  },
  {
    name: 'kubernetes',
    description:
      "the image and the Helm chart on a real cluster; needs the packages of packaging, and conda-forge's kubernetes-helm=3 on the PATH as helm-3",
    minutes: 60,
    files: ['test/suites/kubernetes/', 'docs/operate/kubeadm.md', 'docs/operate/kubernetes.md'],
    needs: [...CONTAINERS, 'nft', 'micromamba', 'go', 'helm', 'helm-3', 'etcd-3.6'],
    command: 'vitest run --config test/suites/kubernetes/vitest.config.ts "$@"',
  },
  {
    name: 'other-projects',
    description:
      "the etcd tests of Cilium, CoreDNS, go-kit, Terraform, valkeyrie, Vault, Vitess and Rust's etcd-client; needs Debian's libprotobuf-dev",
    minutes: 40,
    files: ['test/suites/external/other-projects', ...GO_SUITE_FILES],
    needs: [...GO_SUITE, 'cargo', 'protoc'],
    command: 'test/suites/external/other-projects.sh "$@"',
  },
  {
    name: 'examples',
    description: 'lints the systemd, Docker, Compose and Kubernetes examples, without running them',
    minutes: 1,
    files: ['tools/check/lint-examples.sh'],
    needs: ['systemd-analyze', 'docker-compose', 'python3'],
    command: 'tools/check/lint-examples.sh "$@"',
  },
  {
    name: 'mutants',
    description: 'the unit tests themselves, by mutation',
    minutes: 60,
    files: ['test/', 'tools/check/mutants/'],
    command: '[ $# -gt 0 ] || set -- --sample 150; node tools/check/mutants/run.mjs "$@"',
  },
]

export const SUITES = [
  ...STANDARD,
  ...OPTIONAL.map((suite) => ({ ...suite, isOptional: true })),
].map((suite) => ({ ...suite, files: [...suite.files, ...COMMON_FILES] }))
