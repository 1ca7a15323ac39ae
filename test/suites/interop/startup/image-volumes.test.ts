// Goal: the image's scripts select the data directory that the volumes call for, or stop. Method:
// run them in a chroot with real mounts, and a stand-in for etcd that prints where it would run.
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { sampledThird } from '../../../support/sampled.js'
import { temporaryDirectory } from '../support/cluster.js'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const UNSHARE = ['--mount', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])]
/** As under Docker, /data is an anonymous volume, and only root can write to /. */
const SCRIPT = `
  mkdir root; mount -t tmpfs none root; cd root
  for path in usr bin lib lib64 etc dev proc; do
    if [ -d /$path ]; then mkdir $path; mount --rbind /$path $path; fi
  done
  volume() { mkdir -p ".$1" "../volumes$1"; mount --bind -o "\${2:-rw}" "../volumes$1" ".$1"; }
  tmpfs() { mkdir -p ".$1"; mount -t tmpfs -o "\${2:-noexec}" none ".$1"; }
  data() { volume "$1"; mkdir -p ".$1/$2/member"; }
  config() { printf -- "$1\\n" >a.yml; }
  anonymous=../${'a'.repeat(64)}/_data
  mkdir -p $anonymous data var/lib/etcd; mount --bind $anonymous data
  cp -r "$0/examples/image" image; mkdir image/bin; ln -s launcher image/etcd
  printf '#!/bin/sh\\necho "$PWD" $ETCD_DATA_DIR $ETCDCTL_CERT\\n[ -z "$SHOW" ] || echo "$@"' >image/bin/etcd
  chmod +x image/bin/etcd
  for tool in etcdctl etcdutl; do ln -s launcher image/$tool; ln -s etcd image/bin/$tool; done
  eval "$1"
  mount -o "remount,bind,\${root:-ro}" "$PWD"; exec chroot . sh -c "$2" 2>&1`
const CONFIGURED = 'entrypoint --config-file /a.yml'
const HOME = '/var/lib/etcd'
const ROOT_WITH_HOME = 'root=rw; volume /var/lib/etcd'
const MEMBER_AT_TOP = 'data /data; mkdir data/member/snap'
/** Runs a tool as process 1, and shows the arguments that it gets. */
const AS_COMMAND = 'SHOW=yes unshare -pf'
const WAL_FILE = '0000000000000000-0000000000000000.wal'
const OFF_ETCD_DATA = 'volume /etcd-data; mkdir -p data/etcd/member'
const OFF_VOLUME = /^etcd: cannot start, because \S+ is not on your volume.* to \/data\/\S+$/
const MISSES = /^etcd: warning: \/a.db is not on your volume.* -w \/var\/lib\/etcd .*\n\/$/

describeWith(['unshare'], "the image's data directory", () => {
  const cases: readonly (readonly [setup: string, command: string, expected: string | RegExp])[] = [
    ['', 'entrypoint', '/ /data/etcd'],
    ['', 'etcd', '/ /var/lib/etcd/default.etcd'],
    ['ln -s etcd image/renamed', 'renamed', '/ /var/lib/etcd/default.etcd'],
    ['volume /data', 'etcd', '/ /data/etcd'],
    ['volume /bitnami', 'entrypoint', '/ /bitnami/etcd/data'],
    ['volume /var/lib/etcd', 'entrypoint -name=a --name b', '/ /var/lib/etcd/b.etcd'],
    ['volume /var/lib/etcd ro', 'entrypoint', '/ /data/etcd'],
    ['volume /data; volume /bitnami', 'entrypoint', '/ /data/etcd'],
    ['volume /var/lib/etcd; data /bitnami etcd/data', 'entrypoint', '/ /bitnami/etcd/data'],
    ['volume /var/lib/etcd; volume /bitnami', 'entrypoint', /ambiguous/],
    ['volume /var/lib/etcd; volume /bitnami', 'entrypoint --version', '/ /data/etcd'],
    ['volume /data; data /bitnami etcd/data', 'entrypoint', /ambiguous/],
    ['data /data etcd; data /bitnami etcd/data', 'entrypoint', /warning.*\n\/ \/data\/etcd$/],
    ['data /var/lib/etcd', 'entrypoint', /set ETCD_DATA_DIR to \/var\/lib\/etcd\./],
    ['install -D /dev/null opt/bitnami/etcd/conf/etcd.yaml', 'entrypoint', /Set ETCD_CONFIG_FILE/],
    ['', 'etcd --data-dir data/a', '/'],
    ['', 'etcd --data-dir a', '/var/lib/etcd'],
    ['volume /var/lib/etcd', 'etcd --data-dir data', '/var/lib/etcd'],
    ['volume /var/lib/etcd; mkdir data/member', 'etcd --data-dir data', /warning.*\n\/$/s],
    ['config "# data-dir: /a\\ndata-dir:\\n\\nname: a"', CONFIGURED, '/var/lib/etcd'],
    ['data /a; config "data-dir:\\r\\n  a # b\\r"', CONFIGURED, '/'],
    ['data /a; config "data-dir: >-\\n  a"', CONFIGURED, '/'],
    [`data /a.etcd; config '{"name":"a","data-dir":""}'`, CONFIGURED, '/'],
    [`data /data a; config '{"name":"a #1","data-dir":"/data/a"}'`, CONFIGURED, '/'],
    ['root=rw', 'etcd --data-dir=', '/'],
    ['root=rw; volume /data', 'etcd --name a', OFF_VOLUME],
    ['root=rw; volume /data', 'entrypoint --data-dir a', OFF_VOLUME],
    ['root=rw; volume /data', `ETCD_DATA_DIR=' "/data/a"' etcd`, '/ "/data/a"'],
    ['root=rw; volume /data', 'etcd --data-dir a --check-config', '/'],
    [
      'root=rw; volume /data; mkdir -p a.etcd/member',
      'etcd --name a',
      /warning: \/a.etcd is not on your volume.*\n\/$/s,
    ],
    ['root=rw; volume /data; volume /var/lib/etcd', 'etcd', '/ /var/lib/etcd/default.etcd'],
    ['root=rw; volume /data', 'entrypoint', '/ /data/etcd'],
    ['root=rw; data /data etcd', 'etcd', /cannot start.*set ETCD_DATA_DIR to \/data\/etcd\./s],
    ['root=rw; data /data etcd; data /a.etcd', 'etcd --name a', /\/data\/etcd is not used.*\n\/$/],
    ['root=rw; volume /data; config "name: a"', CONFIGURED, OFF_VOLUME],
    ['volume /data; config "name: a"', CONFIGURED, /set data-dir in \/a.yml to \/data\/etcd\.$/],
    ['root=rw; volume /var/lib/etcd', 'etcdctl snapshot save a.db; exit', MISSES],
    ['root=rw; volume /var/lib/etcd', 'exec etcdctl snapshot save a.db', MISSES],
    ['root=rw; volume /var/lib/etcd', 'unshare -pf etcdctl snapshot save a.db', '/var/lib/etcd'],
    [
      'root=rw; volume /var/lib/etcd; touch var/lib/etcd/a.db',
      'exec etcdctl snapshot save a.db',
      '/var/lib/etcd',
    ],
    ['', 'etcdctl snapshot save a.db; exit', '/var/lib/etcd'],
    [
      'volume /bitnami; config "name: a"',
      CONFIGURED,
      /data-dir in \/a.yml to \/bitnami\/etcd\/data/,
    ],
    ['data /bitnami etcd/data; data /data etcd', 'entrypoint --data-dir /a', '/'],
    ['data /bitnami etcd/data', `ETCD_DATA_DIR='"/a"' etcd`, '/ "/a"'],
    ['data /var/lib/etcd "a *"', 'etcd --data-dir "a *"', HOME],
    ['', 'entrypoint; entrypoint', '/ /data/etcd\n/ /data/etcd'],
    ['mkdir -p data/etcd/member; volume /bitnami', 'entrypoint; entrypoint', /warning.*warning/s],
    [
      'mkdir -p data/etcd/member bitnami',
      'entrypoint; mount --bind /data/etcd/member /bitnami; entrypoint',
      /cannot start, because \/data\/etcd is not on the volume that was just added\./,
    ],
    ['tmpfs /var/lib/etcd', 'entrypoint', '/ /data/etcd'],
    ['tmpfs /work', 'cd /work; entrypoint', '/work /data/etcd'],
    ['tmpfs /var/lib/etcd', 'KUBERNETES_SERVICE_HOST=a entrypoint', `/ ${HOME}/default.etcd`],
    ['tmpfs /a; mkdir a/b; mount --bind a/b var/lib/etcd', 'entrypoint', `/ ${HOME}/default.etcd`],
    ['tmpfs /default.etcd', 'etcd', '/'],
    ['root=rw; data /var/lib/etcd a; config "---\\n  data-dir: a\\n  name: b"', CONFIGURED, HOME],
    [`${ROOT_WITH_HOME}; config "data-dir: >-\\n  a"`, CONFIGURED, /cannot read data-dir.*\n\/$/],
    [ROOT_WITH_HOME, 'SHOW=yes ETCD_WAL_DIR=a etcd', /\n--wal-dir=\/var\/lib\/etcd\/a$/],
    [`${ROOT_WITH_HOME}; volume /a`, 'SHOW=yes etcd --wal-dir a', /^[^\n]*\n--wal-dir a$/],
    [
      'root=rw; volume /data',
      'entrypoint --wal-dir a',
      /cannot start.* Remove the WAL directory setting/,
    ],
    ['tmpfs /var/lib/etcd exec', 'entrypoint', '/ /var/lib/etcd/default.etcd'],
    ['tmpfs /var/lib/etcd exec; mkdir -p data/etcd/member', 'entrypoint', '/ /data/etcd'],
    [
      'root=rw; volume /data; mkdir -p default.etcd/member/wal wal',
      'etcd --wal-dir /wal',
      /:'\/wal\/\.' .*'\/data\/default.etcd\/current-wal' &&.* set the WAL directory to \/data\/default.etcd\/current-wal,/s,
    ],
    [
      `root=rw; volume /bitnami; mkdir -p data/etcd/member/wal data/wal; touch data/wal/${WAL_FILE}`,
      'etcd --wal-dir /data/wal',
      /If \/data\/etcd last ran with the WAL in \/data\/wal, its own WAL lacks/,
    ],
    [
      `${ROOT_WITH_HOME}; volume /mnt`,
      'unshare -pf etcdctl --endpoints unix:mnt/a.sock snapshot save mnt/a.db',
      '/',
    ],
    ['data /var/lib/etcd "a|b.etcd"', 'entrypoint --name "a|b"', '/ /var/lib/etcd/a|b.etcd'],
    ['', 'entrypoint --data-dir data; ls -A /data', '/'],
    ['root=rw; data /data etcd', 'etcd --proxy on', '/'],
    [MEMBER_AT_TOP, 'entrypoint --proxy on', '/ /data/etcd'],
    [MEMBER_AT_TOP, 'ETCD_PROXY=readonly etcd', '/ /data/etcd'],
    [
      `root=rw; ${MEMBER_AT_TOP}; config "proxy: 'on'\\ndiscovery: http://proxy:2379"`,
      CONFIGURED,
      /warning.*\n\/$/s,
    ],
    [MEMBER_AT_TOP, 'entrypoint --proxy off', /cannot start/],
    [`root=rw; ${MEMBER_AT_TOP}; config "name: a"`, `ETCD_PROXY=on ${CONFIGURED}`, /cannot start/],
    ['volume /data', 'entrypoint --data-dir one', /Set --data-dir to \/data\/one\.$/],
    [
      `volume /data; mkdir -p "var/lib/etcd/it's/member"`,
      `entrypoint --data-dir "it's"`,
      /'\/data\/it'\\''s' &&/,
    ],
    ['volume /data; tmpfs /wal', 'entrypoint --wal-dir /wal', '/ /data/etcd'],
    [
      'mkdir -p data/etcd/member data/wal; data /bitnami etcd/data; mkdir bitnami/etcd/data/member/wal',
      'entrypoint --wal-dir /data/wal',
      /in \/bitnami\/etcd\/data, remove the WAL directory setting, set ETCD_DATA_DIR to/,
    ],
    [
      'mkdir -p data/etcd/member; data /var/lib/etcd default.etcd; mkdir var/lib/etcd/wal',
      'entrypoint --wal-dir wal',
      /default.etcd, set the WAL directory to \/var\/lib\/etcd\/wal, set ETCD_DATA_DIR to/,
    ],
    [
      'root=rw; volume /data; mkdir -p default.etcd/member',
      'KUBERNETES_SERVICE_HOST=a etcd --wal-dir /data/wal',
      /kubectl .*\n.* remove the WAL directory setting,/,
    ],
    [ROOT_WITH_HOME, 'unshare -pf etcdctl lock a etcdctl snapshot save a.db', HOME],
    [
      `${ROOT_WITH_HOME}; volume /mnt`,
      'unshare -pf etcdctl --endpoints unix://mnt/a.sock snapshot save mnt/a.db',
      '/',
    ],
    ['volume /data', 'etcd --name a; etcd --name b', '/ /data/etcd\n/ /data/etcd'],
    [
      'data /data; mkdir data/member/snap',
      'entrypoint',
      /cannot start.*in \/data, set ETCD_DATA_DIR to \/data\./s,
    ],
    ['data /data member', 'entrypoint', '/ /data/etcd'],
    [
      'root=rw; data /data; mkdir -p data/member/snap b.etcd/member',
      'etcd --name b',
      /warning: \/b.etcd is not on your volume.*\n\/$/s,
    ],
    [
      'root=rw; data /data; mkdir -p data/member/snap var/lib/etcd/b.etcd/member',
      'etcd --name b',
      /warning: \/var\/lib\/etcd\/b.etcd is not on your volume.*\n\/ \/var\/lib\/etcd\/b.etcd$/s,
    ],
    ['data /data etcd; mkdir -p data/member/snap', 'etcd', '/ /data/etcd'],
    ['volume /etcd-data', 'entrypoint', /cannot start.* Set ETCD_DATA_DIR to \/etcd-data\.$/],
    [OFF_ETCD_DATA, 'KUBERNETES_SERVICE_HOST=a entrypoint', /For a single member, stop/],
    ['volume /etcd-data', 'etcdctl snapshot save a.db; exit', /warning: .* -w \/etcd-data /],
    [
      'volume /bitnami/etcd/data',
      'etcdctl snapshot save a.db; exit',
      /warning: .* -w \/bitnami\/etcd\/data /,
    ],
    ['volume /bitnami/etcd', 'etcdctl snapshot save a.db; exit', /warning: .* -w \/bitnami\/etcd /],
    [OFF_ETCD_DATA, 'entrypoint', /&&\n +docker rm -f \S+ \|\| \{ docker unpause /],
    [
      `${ROOT_WITH_HOME}; volume /mnt`,
      `${AS_COMMAND} etcdctl put snapshot mnt`,
      /put snapshot mnt$/,
    ],
    [
      'volume /data',
      `${AS_COMMAND} etcdutl snapshot restore --help`,
      /^[^\n]*\nsnapshot restore --help$/,
    ],
    ['mkdir root', 'etcdctl --user root snapshot save a.db; exit', HOME],
    ['', 'etcdutl snapshot restore --skip-hash-check data/a.db --data-dir /a; exit', '/'],
    [
      `${ROOT_WITH_HOME}; mkdir root; touch var/lib/etcd/a.db`,
      'exec etcdctl --user root snapshot save a.db',
      MISSES,
    ],
    [
      'volume /data',
      `${AS_COMMAND} etcdutl snapshot restore /data/a.db`,
      /warning: \/var\/lib\/etcd\/default.etcd is not on your volume/,
    ],
    [
      'volume /data',
      'etcdutl snapshot restore /data/a.db; exit',
      /-w \/data .*\n\/var\/lib\/etcd$/,
    ],
    ...[
      ['etcdctl', '--user root snapshot save a.db'],
      ['etcdctl', '--cert=mnt/a snapshot save a.db', '--cert=/mnt/a snapshot save a.db'],
      ['etcdctl', 'snapshot save mnt/a.db', 'snapshot save /mnt/a.db'],
      ['etcdctl', 'backup --data-dir /a --backup-dir data'],
      ['etcdutl', 'snapshot restore a.db --name mnt --data-dir data'],
      ['etcdutl', 'snapshot status -- mnt/a.db', 'snapshot status -- /mnt/a.db'],
      ['etcdutl', 'verify --wal-dir root', 'verify --wal-dir /root'],
      ['etcdutl', 'snapshot restore mnt/a.db', 'snapshot restore /mnt/a.db'],
      [
        'etcdutl',
        'snapshot restore s3://a/b --data-dir mnt',
        'snapshot restore s3://a/b --data-dir /mnt',
      ],
      ['etcdutl', 'snapshot restore a --name b', 'snapshot restore a --name b --data-dir=/b.etcd'],
    ].map(([tool, given, passed = given]): [string, string, string] => [
      `${ROOT_WITH_HOME}; mkdir root; volume /mnt; volume /b.etcd`,
      `${AS_COMMAND} ${tool} ${given}`,
      `${HOME}\n${passed}`,
    ]),
    [
      `${ROOT_WITH_HOME}; touch a.pem`,
      'ETCDCTL_CERT=a.pem unshare -pf etcdctl snapshot save a.db',
      `${HOME} /a.pem`,
    ],
  ]

  test.each(sampledThird(cases))('[%s] %s gives %o', (setup, command, expected) => {
    const cwd = temporaryDirectory('image')
    onTestFinished(() => rmSync(cwd, { recursive: true }))
    const env = { PATH: '/image:/usr/sbin:/usr/bin:/bin' }
    const words = [...UNSHARE, 'sh', '-ec', SCRIPT, ROOT, setup, command]
    const { stdout, stderr } = spawnSync('unshare', words, { cwd, env, encoding: 'utf8' })
    if (typeof expected === 'string') expect(stdout.trim(), stderr).toBe(expected)
    else expect(stdout.trim(), stderr).toMatch(expected)
  })
})
