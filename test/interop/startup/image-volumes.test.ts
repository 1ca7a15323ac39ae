// Goal: the image's scripts select the data directory that the volumes call for, or stop. Method:
// run them in a chroot with real mounts, and a stand-in for etcd that prints where it would run.
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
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
  volume() { mkdir -p ".$1"; mount -t tmpfs -o "\${2:-rw}" none ".$1"; }
  data() { volume "$1"; mkdir -p ".$1/$2/member"; }
  config() { printf "$1\\n" >a.yml; }
  anonymous=../${'a'.repeat(64)}/_data
  mkdir -p $anonymous data var/lib/etcd; mount --bind $anonymous data
  cp -r "$0/examples/image" image; mkdir image/bin; ln -s launcher image/etcd
  printf '#!/bin/sh\\necho "$PWD $ETCD_DATA_DIR"' >image/bin/etcd; chmod +x image/bin/etcd
  ln -s launcher image/etcdctl; ln -s etcd image/bin/etcdctl
  eval "$1"
  mount -o "remount,bind,\${root:-ro}" "$PWD"; exec chroot . sh -c "$2" 2>&1`
const CONFIGURED = 'entrypoint --config-file /a.yml'

describeWith(['unshare'], "the image's data directory", () => {
  test.each([
    ['', 'entrypoint', '/ /data/etcd'],
    ['', 'etcd', '/ /var/lib/etcd/default.etcd'],
    ['ln -s etcd image/renamed', 'renamed', '/ /var/lib/etcd/default.etcd'],
    ['volume /data', 'etcd', '/ /data/etcd'],
    ['volume /bitnami', 'entrypoint', '/ /bitnami/etcd/data'],
    ['volume /var/lib/etcd', 'entrypoint -name=a --name b', '/ /var/lib/etcd/b.etcd'],
    ['volume /var/lib/etcd ro', 'entrypoint', '/ /data/etcd'],
    ['volume /data; volume /bitnami', 'entrypoint', '/ /data/etcd'],
    ['volume /var/lib/etcd; data /bitnami etcd/data', 'entrypoint', '/ /bitnami/etcd/data'],
    ['volume /var/lib/etcd; volume /bitnami', 'entrypoint', /cannot choose/],
    ['volume /var/lib/etcd; volume /bitnami', 'entrypoint --version', '/ /data/etcd'],
    ['volume /data; data /bitnami etcd/data', 'entrypoint', /cannot choose/],
    ['data /data etcd; data /bitnami etcd/data', 'entrypoint', /warning.*\n\/ \/data\/etcd$/],
    ['data /var/lib/etcd', 'entrypoint', /Set ETCD_DATA_DIR=\/var\/lib\/etcd,/],
    ['install -D /dev/null opt/bitnami/etcd/conf/etcd.yaml', 'entrypoint', /Set ETCD_CONFIG_FILE/],
    ['', 'etcd --data-dir data/a', '/'],
    ['', 'etcd --data-dir a', '/var/lib/etcd'],
    ['volume /var/lib/etcd', 'etcd --data-dir data', '/var/lib/etcd'],
    ['volume /var/lib/etcd; mkdir data/member', 'etcd --data-dir data', '/'],
    ['config "# data-dir: /a\\ndata-dir:\\n\\nname: a"', CONFIGURED, '/var/lib/etcd'],
    ['data /a; config "data-dir:\\r\\n  a # b\\r"', CONFIGURED, '/'],
    ['data /a; config "data-dir: >-\\n  a"', CONFIGURED, '/'],
    [`data /a.etcd; config '{"name":"a","data-dir":""}'`, CONFIGURED, '/'],
    [`data /data a; config '{"name":"a #1","data-dir":"/data/a"}'`, CONFIGURED, '/'],
    ['root=rw', 'etcd --data-dir=', '/'],
    ['root=rw; volume /data', 'etcd --name a', /warning: \/a.etcd is not on a volume.*\n\/$/],
    ['root=rw; volume /data; volume /var/lib/etcd', 'etcd', '/ /var/lib/etcd/default.etcd'],
    ['root=rw; volume /data', 'entrypoint', '/ /data/etcd'],
    ['root=rw; data /data etcd', 'etcd', /warning.*\n\/$/],
    ['root=rw; data /data etcd; volume /a.etcd', 'etcd --name a', '/'],
    ['root=rw; volume /data; config "name: a"', CONFIGURED, /warning.*\n\/$/],
    ['volume /data; config "name: a"', CONFIGURED, /Add "data-dir: \/data\/etcd"/],
    ['root=rw; volume /var/lib/etcd', 'etcdctl snapshot save a.db; exit', '/'],
    ['root=rw; volume /var/lib/etcd', 'exec etcdctl snapshot save a.db', '/'],
    ['root=rw; volume /var/lib/etcd', 'unshare -pf etcdctl snapshot save a.db', '/var/lib/etcd'],
    [
      'root=rw; volume /var/lib/etcd; touch var/lib/etcd/a.db',
      'exec etcdctl snapshot save a.db',
      '/var/lib/etcd',
    ],
    ['', 'etcdctl snapshot save a.db; exit', '/var/lib/etcd'],
    ['volume /bitnami; config "name: a"', CONFIGURED, /Add "data-dir: \/bitnami\/etcd\/data"/],
  ])('[%s] %s gives %s', (setup, command, expected) => {
    const cwd = temporaryDirectory('image')
    onTestFinished(() => rmSync(cwd, { recursive: true }))
    const env = { PATH: '/image:/usr/sbin:/usr/bin:/bin' }
    const words = [...UNSHARE, 'sh', '-ec', SCRIPT, ROOT, setup, command]
    const { stdout, stderr } = spawnSync('unshare', words, { cwd, env, encoding: 'utf8' })
    if (typeof expected === 'string') expect(stdout.trim(), stderr).toBe(expected)
    else expect(stdout.trim(), stderr).toMatch(expected)
  })
})
