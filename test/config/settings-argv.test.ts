// Goal: the settings of an embedded member mean the same as the flags. Method: compare their types
// with the flag table, and convert each kind of setting to arguments.
import { expect, test } from 'vitest'
import { settingsArgv } from '../../src/config/settings-argv.js'
import { settingsTypes } from '../../tools/generate/settings-types.js'
import { expectGolden } from './golden.js'

test("the settings' types are up to date with the flag table", () => {
  const text = settingsTypes()
  expectGolden('src/config/etcd-settings.ts', text)
})

test('each kind of setting is converted to a flag', () => {
  const settings = {
    name: 'a b',
    listenClientUrls: ['http://127.0.0.1:1', 'http://127.0.0.1:2'],
    heartbeatInterval: 50,
    enableV2: true,
    watchProgressNotifyInterval: 1500,
    compactionBatchLimit: undefined,
    listenMetricsUrls: [],
  }
  expect(settingsArgv(settings)).toEqual([
    '--name=a b',
    '--listen-client-urls=http://127.0.0.1:1,http://127.0.0.1:2',
    '--heartbeat-interval=50',
    '--enable-v2=true',
    '--watch-progress-notify-interval=1500ms',
  ])
})

test.each([
  'dataDirectory',
  'logLevel',
  'proxy',
  'configFile',
  'constructor',
])('%s is rejected as a setting', (name) =>
  expect(() => settingsArgv({ [name]: 'x' })).toThrow(`no such setting: ${name}`))

test.each([
  ['experimentalInitialCorruptCheck', 'featureGates: { InitialCorruptCheck: true }'],
  ['experimentalWatchProgressNotifyInterval', 'watchProgressNotifyInterval'],
])('%s is rejected with its replacement', (name, replacement) =>
  expect(() => settingsArgv({ [name]: true })).toThrow(`${name}; use ${replacement}`))
