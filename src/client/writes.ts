/** The write calls, shared by the clients for text and for JSON values. */
import { type RequestOptions, requestOptions } from './arguments/options.js'
import { toBounds } from './arguments/selectors.js'
import { toBytes, toLeaseId } from './arguments/values.js'
import type { Keys, Text } from './keys.js'
import type { Lease } from './lease/lease.js'
import { METHODS } from './methods.js'
import type { Scope } from './scope.js'

export interface PutOptions extends RequestOptions {
  /** The key is deleted when this lease expires or is revoked. */
  readonly lease?: bigint | Lease
}

const PUT_OPTIONS = ['lease']

/** Stores a value, and returns the revision of the write. */
export async function put(
  scope: Scope,
  key: Text,
  value: Text,
  options: PutOptions,
): Promise<number> {
  const callOptions = requestOptions('put()', options, scope.callOptions, PUT_OPTIONS)
  const request = {
    key: scope.namespace.key(toBytes(key, 'put(): the key')),
    value: toBytes(value, 'put(): the value'),
    lease: toLeaseId(options.lease, 'put(): lease'),
  }
  const { header } = await scope.client.call(METHODS.put, request, callOptions)
  return header?.revision ?? 0
}

/** Deletes keys, and returns their number. */
export async function deleteKeys(
  scope: Scope,
  keys: Keys,
  options: RequestOptions,
): Promise<number> {
  const bounds = toBounds(keys, 'delete()', scope.namespace)
  const callOptions = requestOptions('delete()', options, scope.callOptions)
  return (await scope.client.call(METHODS.deleteRange, bounds, callOptions)).deleted
}
