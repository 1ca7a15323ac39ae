// Goal: no check of the certificate verifier can be removed unnoticed. Method: chains with one
// defect each, and valid ones like them. An interop test confirms the verdicts with Go.
import { describe, expect, test } from 'vitest'
import { chain, problemOf } from './chain-cases.js'
import { authority, certificate, curve, extension, integer, pemOf } from './der-certificates.js'
import { UNUSABLE_KEYS, VERIFIER_CASES } from './verifier-cases.js'

for (const [error, cases] of Object.entries(VERIFIER_CASES)) {
  describe(error === '' ? 'accepted' : `rejected with "${error}"`, () => {
    test.each(Object.entries(cases))('%s', (_, given) => {
      expect(problemOf(given)).toEqual(error === '' ? '' : expect.stringContaining(error))
    })
  })
}

test.each(Object.entries(UNUSABLE_KEYS))('an RSA key with %s is rejected', (_, given) => {
  expect(problemOf(given)).toContain('unsupported type or size of public key')
})

test('a valid certificate that is embedded as PEM does not vouch for a forged one', () => {
  const extensions = [extension('2a01', Buffer.from(`\n${pemOf([certificate('app', 'ca0')])}`))]
  expect(problemOf(chain({ extensions, signer: curve('P-256') }))).toContain('unknown authority')
})

test('a trusted CA may have a negative serial number, also if it is presented', () => {
  const root = authority('ca', 'ca', { serial: integer(200) })
  expect(
    problemOf({ anchors: [root], presented: [certificate('app', 'ca'), root], host: '' }),
  ).toBe('')
})
