// Goal: a path that is not clean is redirected as etcd does it, and always to the same host. Method: targets and the
// answer of Go's multiplexer; random ones read as a browser reads a Location.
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
])('%s is sent to %s', (url, location) => {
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

test('the page links there, escaped, for those who read', () => {
  const page = '<a href="/a?b=1&amp;c=&#34;">Temporary Redirect</a>.\n\n'
  expect(redirectOfUrl('GET', '//a?b=1&c="')).toMatchObject({ page })
  expect(redirectOfUrl('HEAD', '//a')).toMatchObject({
    page: '',
    contentType: 'text/html; charset=utf-8',
  })
  expect(redirectOfUrl('PUT', '//a')).toMatchObject({ page: '', contentType: undefined })
})
