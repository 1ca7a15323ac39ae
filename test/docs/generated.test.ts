// Goal: the API references match the code, and no generated page contains a formatting accident.
// Method: the pages are compared with the output of their generators (UPDATE_GOLDEN=1 rewrites
// them), and all generated text is searched for leaked values and missing descriptions.
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { clientPage, ENTRY_POINTS } from '../../tools/generate/client-docs.js'
import { configurationDocument } from '../../tools/generate/config-docs.js'
import { errorsPage } from '../../tools/generate/errors-docs.js'
import { etcdctlPage } from '../../tools/generate/etcdctl-docs.js'
import { grpcPage } from '../../tools/generate/grpc-docs.js'
import { manPages } from '../../tools/generate/man-pages.js'
import { expectGolden } from '../config/golden.js'

const grpc = grpcPage()
const client = clientPage()

describe('the API references', () => {
  test('grpc-api.md is up to date', () => {
    expectGolden('docs/reference/grpc-api.md', grpc)
  })

  test('client-api.md is up to date', () => {
    expectGolden('docs/reference/client-api.md', client)
  })

  test('every entry point of the package is covered', () => {
    const { exports } = JSON.parse(
      readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
    )
    expect(Object.keys(exports).sort()).toEqual(
      [...Object.keys(ENTRY_POINTS), './package.json'].sort(),
    )
  })
})

const NONSENSE: Readonly<Record<string, RegExp>> = {
  'a leaked value': /\b(?:undefined|NaN|null)\b|\[object /,
  'an empty last cell': /\| *\|$/m,
  'an empty code span': /(?<!`)``(?!`)/,
  'an empty sentence': /^\.$/m,
  'an empty section': /^(#+) .*\n\n\1 /m,
  'an empty man page item': /^\.TP\n.*\n(?:\n|\.(?:TP|RE|RS|SH)| \(default)/m,
}

const nonsenseIn = (text: string): readonly string[] =>
  Object.entries(NONSENSE).flatMap(([kind, pattern]) => {
    const at = text.search(pattern)
    return at < 0 ? [] : [`${kind}: ${text.slice(Math.max(0, at - 40), at + 40)}`]
  })

describe('generated pages contain no nonsense', () => {
  test.each(
    Object.entries({
      'grpc-api.md': grpc,
      // Signatures and doc comments mention the value `undefined` on purpose.
      'client-api.md': client.replace(/^```ts\n[\s\S]*?^```$|`undefined`/gm, 'code'),
      'configuration.md': configurationDocument(),
      'errors.md': errorsPage(),
      'etcdctl.md': etcdctlPage(),
      ...manPages,
    }),
  )('%s', (_name, text) => {
    expect(nonsenseIn(text)).toEqual([])
  })

  test.each([
    'since undefined',
    'default NaN',
    '[object Object]',
    '| `--name` |  |',
    'the default is ``',
    '`etcdctl get`\n\n.\n',
    '### Put\n\n### Range',
    '.TP\n--name\n\n.TP',
  ])('the check finds %j', (text) => {
    expect(nonsenseIn(text)).toHaveLength(1)
  })
})
