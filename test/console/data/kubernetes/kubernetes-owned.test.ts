// Goal: values that only Kubernetes may write are not editable, and the suggested command is safe
// to paste. Method: valid, corrupt, encrypted and hostile values in Kubernetes' format.
import { expect, test } from 'vitest'
import { kubernetesOwns } from '../../../../console/data/kubernetes/kubernetes-owned.js'

const field = (number: number, value: string): string =>
  String.fromCharCode(number * 8 + 2, value.length) + value
const stored = (kind: string, name: string, namespace = ''): string => {
  const raw = field(1, field(1, name) + field(3, namespace))
  return `k8s\0${field(1, field(1, 'v1') + field(2, kind))}${field(2, raw)}`
}

test('an object comes with the command that edits it', () => {
  expect(kubernetesOwns(stored('Pod', 'web', 'shop'))?.command).toBe('kubectl edit pod/web -n shop')
  expect(kubernetesOwns(stored('Node', 'one'))?.command).toBe('kubectl edit node/one')
})

test('names in the command are quoted for a shell', () => {
  const owned = kubernetesOwns(stored('Pod', '$(reboot)', "a'; ls"))
  expect(owned?.command).toBe("kubectl edit 'pod/$(reboot)' -n 'a'\\''; ls'")
})

test('a corrupt or encrypted value has a reason and no command', () => {
  for (const value of ['k8s\0\xff', 'k8s:enc:aescbc:v1:key1:\x01\x02']) {
    expect(kubernetesOwns(value)).toEqual({ reason: expect.stringContaining('cannot be edited') })
  }
})

test('all other values are editable', () => {
  for (const value of ['', 'k8s', '{"kind":"Pod","apiVersion":"example.com/v1"}', '\0\x01']) {
    expect(kubernetesOwns(value)).toBeUndefined()
  }
})
