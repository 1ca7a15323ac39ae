import { expect, test } from 'vitest'
import { redactArguments } from '../../../src/base/format/redact-arguments.js'

test('a command line is shown without its passwords', () => {
  const args = [
    '--name',
    'a',
    '--discovery-password',
    's1',
    '-discovery-password=s2',
    '--x=http://u:s3@h/?a@b',
  ]
  expect(redactArguments(args)).toEqual([
    ...['--name', 'a', '--discovery-password', '***', '-discovery-password=***'],
    '--x=http://u:***@h/?a@b',
  ])
})
