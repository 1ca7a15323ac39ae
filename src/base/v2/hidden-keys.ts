/** Keys whose name starts with `_`, which the listings of the v2 API omit. */
import { KEYS_NAMESPACE } from './paths.js'

/** With the value `true`, this parameter of a GET includes hidden keys. etcd ignores it. */
export const HIDDEN_PARAMETER = 'hidden'
/** The response header that confirms it. */
export const HIDDEN_HEADER = 'X-Etcd-Hidden-Keys'

/** The end of an error about remaining v2 data, if `node` is a key that no listing would show. */
export function hiddenKeyHint(
  node: Readonly<{ isHidden: boolean; path: string }> | undefined,
): string {
  if (node?.isHidden !== true) return ''
  const key = JSON.stringify(node.path.slice(KEYS_NAMESPACE.length))
  return (
    `: the v2 key ${key} is hidden from listings. Start the member with the v2 API, copy the key ` +
    'with "etcd migrate-v2" if you need it, and delete it'
  )
}
