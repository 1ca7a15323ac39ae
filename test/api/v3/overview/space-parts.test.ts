// Goal: keys are grouped by the next directory level, and Kubernetes keys by their resource.
import { expect, test } from 'vitest'
import { partOf, SpaceParts } from '../../../../src/api/v3/overview/space-parts.js'

test.each([
  ['/registry/pods/default/web', '', '/registry/pods/'],
  ['/registry/pods/default/web', '/registry/', '/registry/pods/'],
  ['/registry/pods/default/web', '/registry/pods/', '/registry/pods/default/'],
  ['/registry/services/specs/default/web', '', '/registry/services/specs/'],
  ['/registry/example.com/widgets/a/b', '/', '/registry/example.com/widgets/'],
  ['/registry/example.com/b', '', '/registry/example.com/'],
  ['/registry/health', '', '/registry/'],
  ['/app/a/b', '', '/app/'],
  ['app/a/b', '', 'app/'],
  ['/a', '', ''],
  ['plain', '', ''],
  ['app/a', 'app/', 'app/'],
  ['app//a', 'app/', 'app//'],
  ['app-1/a', 'ap', 'app-1/'],
])('%s under "%s" is grouped as "%s"', (key, prefix, part) => {
  expect(partOf(key, prefix)).toBe(part)
})

test('also sums the keys that sort between directories', () => {
  const keys = [
    ...['/registry/example.com/b', '/registry/example.com/w/1', '/registry/health'],
    ...['/registry/pods/a', '/registry/pods/b', 'a', 'a/1', 'a0'],
  ]
  const parts = new SpaceParts('')
  for (const key of keys.sort()) parts.add(key, 10)
  expect(Object.fromEntries(parts.entries())).toEqual({
    '/registry/example.com/': { keys: 1, bytes: 10 },
    '/registry/example.com/w/': { keys: 1, bytes: 10 },
    '/registry/': { keys: 1, bytes: 10 },
    '/registry/pods/': { keys: 2, bytes: 20 },
    '': { keys: 2, bytes: 20 },
    'a/': { keys: 1, bytes: 10 },
  })
})
