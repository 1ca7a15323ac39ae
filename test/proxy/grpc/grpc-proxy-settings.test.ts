// Goal: conflicting or incomplete flags are reported before anything starts. Method: command lines
// and their error messages.
import { expect, test } from 'vitest'
import { parseSubCommand } from '../../../src/cli/sub-command.js'
import { grpcProxyCommand, grpcProxyProblem } from '../../../src/proxy/grpc/grpc-proxy-settings.js'

function problem(...words: readonly string[]): string | undefined {
  const outcome = parseSubCommand(grpcProxyCommand, ['start', ...words])
  if (outcome.kind !== 'run') throw new Error(outcome.stderr)
  return grpcProxyProblem(outcome.values, {})
}

test('the defaults are valid', () => {
  expect(problem()).toBeUndefined()
})

test('the memory limit is written as for a member', () => {
  expect(problem('--memory-limit', '512MiB')).toBeUndefined()
})

test.each([
  [['--memory-limit', 'much'], 'invalid memory-limit "much": write it as 512MiB or in bytes'],
  [['--resolver-prefix', 'x'], 'invalid resolver-ttl 0'],
  [['--resolver-ttl', '3'], 'invalid resolver-prefix ""'],
  [
    ['--resolver-prefix', 'x', '--resolver-ttl', '3', '--advertise-client-url='],
    'invalid advertise-client-url ""',
  ],
  [
    ['--auto-tls', '--self-signed-cert-validity', '0'],
    'selfSignedCertValidity is invalid,it should be greater than 0',
  ],
  [
    ['--tls-min-version', 'TLS1.1'],
    'unexpected TLS version "TLS1.1" (must be one of: TLS1.2, TLS1.3)',
  ],
  [['--cert', 'c'], 'KeyFile and CertFile must both be present[key: , cert: c]'],
  [['--key-file', 'k'], 'KeyFile and CertFile must both be present[key: k, cert: ]'],
])('%j is rejected', (words, line) => {
  expect(problem(...words)).toBe(line)
})
