// Goal: settings that rightly differ between members are no finding. Method: fixed observations.
import { expect, test } from 'vitest'
import { checkSettings, OWN_PEER_NAMES } from '../../src/diagnosis/check-settings.js'
import type { Examination } from '../../src/diagnosis/examination.js'

function findings(flag: string, ...values: readonly string[]): number {
  const observations = values.map((value, at) => {
    const name = `m${at + 1}`
    const settings = new Map([[OWN_PEER_NAMES, `${name},shared`]]).set(flag, value)
    return { name, settings }
  })
  return checkSettings({ observations } as unknown as Examination).length
}

test.each([
  'peer-cert-allowed-cn',
  'peer-cert-allowed-hostname',
])('--%s may omit only the member itself', (flag) => {
  expect(findings(flag, 'm2,m3', 'm1,m3', 'm1,m2,m3')).toBe(0)
  expect(findings(flag, 'm2', 'm1,m3', 'm1,m2')).toBe(1)
  expect(findings(flag, 'm2,m3,other', 'm1,m3', 'm1,m2')).toBe(1)
  expect(findings(flag, 'not set', 'm1,m3', 'm1,m2')).toBe(1)
  expect(findings(flag, 'm2', 'm2,shared')).toBe(1)
})

test('one member may be the only one with backups, but not the only one without', () => {
  expect(findings('backup-dir', 'a directory', 'not set', 'not set')).toBe(0)
  expect(findings('backup-dir', 'a directory', 'a directory', 'not set')).toBe(1)
})
