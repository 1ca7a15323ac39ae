// Goal: v2 auth errors have etcd's texts. Method: texts observed on etcd 3.4.23.
import { expect, test } from 'vitest'
import { createV2AuthError, v2AuthErrors } from '../../../src/base/v2/auth-errors.js'

test('names are inserted into the message literally', () => {
  expect(createV2AuthError('ROLE_GRANTED', '%s$&', 'u')).toEqual({
    code: 'ROLE_GRANTED',
    httpStatus: 409,
    message: 'auth: Granting duplicate role %s$& for user u',
  })
  expect(createV2AuthError('INVALID_PATH').message).toBe('Invalid path')
  expect(createV2AuthError('USER_EXISTS').message).toBe('auth: User  already exists.')
})

test('all messages are unique', () => {
  const texts = Object.values(v2AuthErrors).map(({ message }) => message)
  expect(new Set(texts).size).toBe(texts.length)
})
