// Goal: settings of an embedded member mean what the flags mean. Method: the types are what the flag table says; settings
// of each kind give the words that a command line has.
import { expect, test } from 'vitest'
import { settingsArgv } from '../../src/config/settings-argv.js'
import { settingsTypes } from '../../tools/generate/settings-types.js'
import { golden } from './golden.js'

test('the types of the settings are those of the flags', () => {
  const text = settingsTypes()
  expect(text).toBe(golden('src/config/etcd-settings.ts', text))
})

test('settings of each kind are flags', () => {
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
])('%s is no setting', (name) =>
  expect(() => settingsArgv({ [name]: 'x' })).toThrow(`no such setting: ${name}`))
