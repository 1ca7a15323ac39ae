import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { shellWord } from '../shell-word.js'
import { isKubernetes, readKubernetes } from './kubernetes-object.js'

/** The prefix of values that Kubernetes has encrypted, with any provider. */
const ENCRYPTED = 'k8s:enc:'

export interface Ownership {
  /** Why the console does not edit the value. */
  readonly reason: string
  /** The command that edits it instead; undefined = the value does not identify the object. */
  readonly command: string | undefined
}

/**
 * Explains why a value is read-only; undefined = it is editable. Kubernetes stores its objects in a
 * binary format, where one wrong byte makes an object unreadable for its API server.
 */
export function kubernetesOwns(value: ByteString): Ownership | undefined {
  if (value.startsWith(ENCRYPTED)) {
    return {
      reason: 'It cannot be edited here: Kubernetes has encrypted it.',
      command: undefined,
    }
  }
  if (!isKubernetes(value)) return undefined
  return {
    reason:
      'It cannot be edited here: Kubernetes stores it in a binary format, ' +
      'and a mistake would make it unreadable for the API server.',
    command: editCommand(value),
  }
}

function editCommand(value: ByteString): string | undefined {
  const object = readKubernetes(value)
  if (object === undefined || object.name === '') return undefined
  const [first = '', second] = object.name.split('/')
  const [namespace, name] = second === undefined ? [undefined, first] : [first, second]
  const target = shellWord(`${object.kind.toLowerCase()}/${name}`)
  return `kubectl edit ${target}${namespace === undefined ? '' : ` -n ${shellWord(namespace)}`}`
}
