// Checks the lines that a member prints on a terminal, for each way of serving the console.

import { resolve } from 'node:path'
import { expect, test } from 'vitest'
import { startupSummary } from '../../../src/cmd/etcd/startup-summary.js'

const config = { dataDir: '/data/m1', enableConsole: true, listenClientHttpUrls: [] }
const URL = 'http://m1:2379'

test('names the client URLs, the console and the data directory', () => {
  expect(startupSummary(config, ['unix://m1:0', URL])).toBe(`
etcd is ready. Press Ctrl-C to stop it.
  Client URL:      unix://m1:0, http://m1:2379
  Console:         http://m1:2379/console/
  Data directory:  ${resolve('/data/m1')}

`)
})

test('omits a console that is disabled or that no browser can reach', () => {
  expect(startupSummary({ ...config, enableConsole: false }, [URL])).not.toContain('Console')
  expect(startupSummary(config, ['unix://m1:0'])).not.toContain('Console')
})

test('finds the console on a separate HTTP port', () => {
  const url = { text: 'https://0.0.0.0:80', scheme: 'https', host: '0.0.0.0:80', path: '' } as const
  const summary = startupSummary({ ...config, listenClientHttpUrls: [url] }, [URL])
  expect(summary).toContain(' https://localhost:80/console/\n')
})
