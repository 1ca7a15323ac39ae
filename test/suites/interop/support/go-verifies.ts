import { execFileSync } from 'node:child_process'
import { anchorsPem, type ChainCase } from '../../../platform/tls/chain-cases.js'
import { placeOf } from './requirements.js'

/** Go's error for each chain; '' if it is accepted. */
export function goProblems(cases: readonly ChainCase[]): string[] {
  const input = cases.map((one) => ({
    anchors: anchorsPem(one),
    presented: one.presented.map((der) => der.toString('base64')),
    host: one.host,
  }))
  const options = { input: JSON.stringify(input), maxBuffer: 1 << 28 }
  return JSON.parse(execFileSync(placeOf('go-verifies'), options).toString())
}
