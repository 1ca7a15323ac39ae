/** The one description of the keys that a bulk action counts, lists and writes. */

import { type ByteString, prefixEnd } from '../../../src/base/bytes/byte-string.js'
import { type KeyRange, rangeOfKey } from '../../../src/key-restore/key-store.js'
import { matcher, type SearchScope } from './key-match.js'
import { shownName } from './shown-name.js'

/** The keys of a list: those with a prefix, narrowed by a search if there is one. */
export interface ListScope {
  readonly prefix: ByteString
  readonly search?: Readonly<{ text: string; searched: SearchScope }> | undefined
}

export type KeyScope = ListScope | Readonly<{ key: ByteString }>

/** The range that contains the scope. Its first key is not empty, which etcd would reject. */
export const rangeOf = (scope: KeyScope): KeyRange =>
  'key' in scope
    ? rangeOfKey(scope.key)
    : { key: scope.prefix || '\0', end: prefixEnd(scope.prefix) }

/** Whether `filterOf` needs the values. */
export const dependsOnValues = ({ search }: ListScope): boolean => search?.searched === 'values'

/** Tells whether a key of the range belongs to the scope. */
export function filterOf(
  scope: KeyScope,
): (entry: Readonly<{ key: ByteString; value: ByteString }>) => boolean {
  if ('key' in scope || scope.search === undefined) return () => true
  const find = matcher(scope.search.text)
  return ({ key, value }) => find(key) >= 0 || (dependsOnValues(scope) && find(value) >= 0)
}

/** The object of a sentence: `the keys with the prefix app/ whose name contains “db”`. */
export function scopeText(scope: KeyScope): string {
  if ('key' in scope) return `the key ${shownName(scope.key)}`
  const { prefix, search } = scope
  const keys = prefix === '' ? 'keys of the cluster' : `keys with the prefix ${shownName(prefix)}`
  if (search === undefined) return `all ${keys}`
  return `the ${keys} whose ${dependsOnValues(scope) ? 'name or value' : 'name'} contains “${search.text}”`
}
