// Goal: scripts that call the sub-commands of 0.2.0 go on to work. Method: the flags that its help named, looked up in the
// tables of today.
import { expect, test } from 'vitest'
import { migrateCommand } from '../../src/cmd/etcd/migrate-v2/options.js'
import { discoveryCommand } from '../../src/discovery/service-flags.js'

const DISCOVERY = [
  'addr',
  'host',
  'etcd',
  'etcd-cacert',
  'etcd-cert',
  'etcd-key',
  'cert-file',
].concat(['key-file', 'data-dir', 'listen-client-url', 'listen-peer-url'])
const MIGRATION = ['from', 'to', 'prefix', 'strip', 'dry-run', 'state', 'follow', 'users'].concat([
  'overwrite',
  'cacert',
  'cert',
  'key',
  'from-user',
  'to-user',
])

test.each([
  ['etcd discovery serve', discoveryCommand.commands?.[0], DISCOVERY],
  ['etcd migrate-v2', migrateCommand, MIGRATION],
])('%s has all flags that it had', (_path, command, released) => {
  const flags = (command?.flags ?? []).filter(({ isHidden }) => isHidden !== true)
  expect(flags.map(({ name }) => name)).toEqual(expect.arrayContaining(released))
})
