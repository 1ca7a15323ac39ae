// Goal: the Debian package moves /var/lib/etcd only after the member has stopped. Method: run
// postinst on temporary paths, with a `systemctl` that records whether the data has moved when it is
// told to stop. test/suites/packaging/debian-package.test.ts has a real systemd.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { linuxTest } from '../support/systems.js'

const ROOT = resolve(import.meta.dirname, '..', '..')
const SCRIPTS = 'usr/lib/etcd-server/debian'
const SYSTEM_PATHS = /\/usr\/lib\/etcd-server|\/usr\/bin\/node|\/var\/lib\/|\/run\/systemd|\/etc\//g

linuxTest.each([
  ['active', 'stop before the move\ndaemon-reload\nstart\n'],
  ['deactivating', 'stop before the move\ndaemon-reload\n'],
  ['inactive', 'daemon-reload\n'],
])('postinst moves the data of a unit that is %s', (state, calls) => {
  mkdirSync(join(ROOT, '.tmp'), { recursive: true })
  const root = mkdtempSync(join(ROOT, '.tmp', 'postinst-'))
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
  for (const path of ['bin', 'run/systemd/system', 'var/lib/etcd/member', SCRIPTS])
    mkdirSync(join(root, path), { recursive: true })
  for (const name of ['postinst', 'store.sh']) {
    const script = readFileSync(join(ROOT, 'tools/package/debian', name), 'utf8')
    writeFileSync(
      join(root, SCRIPTS, name),
      script.replace(SYSTEM_PATHS, (path) => root + path),
    )
  }
  const stub = (name: string, body = ''): void =>
    writeFileSync(join(root, 'bin', name), `#!/bin/sh\n${body}\n`, { mode: 0o755 })
  for (const name of ['deb-systemd-helper', 'deb-systemd-invoke', 'etcdctl', 'getent', 'chown'])
    stub(name)
  stub(
    'systemctl',
    `case $1 in
      is-active) echo ${state} ;;
      stop) [ -L "${root}/var/lib/etcd" ] || echo 'stop before the move' >>"${root}/calls" ;;
      *) echo "$1" >>"${root}/calls" ;;
    esac`,
  )
  const env = { PATH: `${root}/bin:${process.env.PATH}` }
  execFileSync('/bin/sh', [join(root, SCRIPTS, 'postinst'), 'configure'], { env })
  expect(readFileSync(join(root, 'calls'), 'utf8')).toBe(calls)
  expect(readlinkSync(join(root, 'var/lib/etcd'))).toBe(`${root}/var/lib/etcd-server-node/etcd`)
})
