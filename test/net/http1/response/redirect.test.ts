// Goal: a non-canonical path is redirected as in etcd, and never to another host. Method: examples
// from Go's ServeMux, and random targets whose Location is resolved as a browser would.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { redirectOfUrl } from '../../../../src/net/http1/response/redirect.js'

test.each([
  ['/version', undefined],
  ['//version', '/version'],
  ['/./version', '/version'],
  ['/a/../version?b=1', '/version?b=1'],
  ['/../../version', '/version'],
  ['/version/', undefined],
  ['/version//', '/version/'],
  ['//', '/'],
  ['/a/%2E%2E', '/'],
  ['/a/..%2F/b%FF', '/b%FF'],
  ['//\\evil.test', '/%5Cevil.test'],
  ['//%5Cevil.test/%2e%2e/%5Cevil.test', '/%5Cevil.test'],
  ['///evil.test', '/evil.test'],
  ['*', undefined],
  ['/%zz//', undefined],
])('%s redirects to %s', (url, location) => {
  expect(redirectOfUrl('GET', url)?.location).toBe(location)
})

test('no redirect leaves the host', () => {
  const piece = fc.constantFrom(
    ...[
      '/',
      '\\',
      '%5C',
      '%2F',
      '..',
      '.',
      '%2e',
      '%09',
      '%0A',
      '\t',
      '@',
      ':',
      '?',
      '#',
      'evil.test',
    ],
  )
  fc.assert(
    fc.property(fc.array(piece, { maxLength: 8 }), (pieces) => {
      const location = redirectOfUrl('GET', `/${pieces.join('')}`)?.location ?? '/'
      expect(new URL(location, 'http://here.test/a/b').host).toBe('here.test')
    }),
  )
})

test('only a GET gets an HTML body, with the link escaped', () => {
  const page = '<a href="/a?b=1&amp;c=&#34;">Temporary Redirect</a>.\n\n'
  expect(redirectOfUrl('GET', '//a?b=1&c="')).toMatchObject({ page })
  expect(redirectOfUrl('HEAD', '//a')).toMatchObject({
    page: '',
    contentType: 'text/html; charset=utf-8',
  })
  expect(redirectOfUrl('PUT', '//a')).toMatchObject({ page: '', contentType: undefined })
})
