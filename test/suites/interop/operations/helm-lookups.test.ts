// Goal: the chart rejects an installation or upgrade that is unsafe for the objects in the cluster. Method: Helm renders the chart
// against a fake API server, which serves the objects of each test.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { render } from '../support/helm.js'
import { describeWith } from '../support/requirements.js'

const KINDS: Readonly<Record<string, readonly string[]>> = {
  v1: ['ConfigMap', 'PersistentVolumeClaim', 'Pod', 'Secret', 'Service'],
  'apps/v1': ['StatefulSet'],
  'policy/v1': ['PodDisruptionBudget'],
}
const pluralOf = (kind: string): string => `${kind.toLowerCase()}s`

interface StoredObject {
  readonly kind: string
  readonly metadata: { readonly name: string }
}
let stored: readonly StoredObject[] = []

/** The response to a GET request; undefined if there is none. */
function responseTo(path: string): object | undefined {
  if (path === '/version') return { major: '1', minor: '34', gitVersion: 'v1.34.0' }
  if (path === '/api') return { versions: ['v1'] }
  if (path === '/apis') {
    const groupOf = (name: string) => ({
      name,
      versions: [{ groupVersion: `${name}/v1`, version: 'v1' }],
    })
    return { groups: ['apps', 'policy'].map(groupOf) }
  }
  const [, apiVersion = '', plural, name] =
    /^\/apis?\/(.*?v1)(?:\/namespaces\/apps\/(\w+)(?:\/(.+))?)?$/.exec(path) ?? []
  const kinds = KINDS[apiVersion]
  if (kinds === undefined) return undefined
  if (plural === undefined) {
    const verbs = ['get', 'list']
    const resources = kinds.map((kind) => ({ kind, name: pluralOf(kind), namespaced: true, verbs }))
    return { groupVersion: apiVersion, resources }
  }
  const items = stored
    .filter(({ kind }) => pluralOf(kind) === plural)
    .map((object) => ({ apiVersion, ...object }))
  if (name === undefined) return { apiVersion, kind: 'List', items }
  return items.find(({ metadata }) => metadata.name === name)
}

const server = createServer((request, response) => {
  const body = responseTo(new URL(request.url ?? '', 'http://api').pathname)
  response.writeHead(body === undefined ? 404 : 200, { 'content-type': 'application/json' })
  response.end(JSON.stringify(body ?? {}))
})

function renderOver(objects: readonly StoredObject[], values: object, flags: readonly string[]) {
  stored = objects
  const { port } = server.address() as AddressInfo
  return render(values, [
    ...['--dry-run=server', `--kube-apiserver=http://127.0.0.1:${port}`],
    ...['--disable-openapi-validation', '--take-ownership', ...flags],
  ])
}

const claims = (...names: readonly string[]) =>
  names.map((name) => ({ kind: 'PersistentVolumeClaim', metadata: { name } }))

/** A StatefulSet with one pod per letter: ready, unready, terminating or missing. */
function running(states: string, spec: object = {}): readonly StoredObject[] {
  const pods = [...states].flatMap((state, ordinal) => {
    if (state === 'm') return []
    const deletionTimestamp = state === 't' ? '2026-01-01T00:00:00Z' : undefined
    const conditions = [{ type: 'Ready', status: state === 'u' ? 'False' : 'True' }]
    const metadata = { name: `db-${ordinal}`, deletionTimestamp }
    return [{ kind: 'Pod', metadata, status: { conditions } }]
  })
  const statefulSet = {
    kind: 'StatefulSet',
    metadata: { name: 'db' },
    spec: { replicas: states.length, volumeClaimTemplates: [{}], ...spec },
  }
  return [statefulSet, ...pods]
}

const install = (objects: readonly StoredObject[], values = {}) => renderOver(objects, values, [])
const upgrade = (objects: readonly StoredObject[], values = {}) =>
  renderOver(objects, values, ['--is-upgrade'])

describeWith(['helm'], "the Helm chart's checks of the cluster", () => {
  beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'))
  afterAll(() => void server.close())

  test('reject an installation over the volumes of a larger cluster', async () => {
    const kept = claims('data-db-0', 'data-db-3', 'backup-db-6', 'data-db-other-8')
    await expect(install(kept)).rejects.toThrow(/Install with replicas=5.*instead: data-db-3\./)
    expect((await install(kept, { replicas: 5 })).has('StatefulSet/db')).toBe(true)
  })

  test('reject a restore over existing volumes', async () => {
    const restore = { existingClaim: 'backup-db-0', path: 'db-0' }
    await expect(install(claims('data-db-1'), { restore })).rejects.toThrow('needs empty volumes')
  })

  test.each([
    ['urr', 'db-0 is not ready, and a rolling update would stop db-1'],
    ['rtr', 'db-1 is not ready, and a rolling update would stop db-2'],
    ['rmr', 'db-1 is not ready, and a rolling update would stop db-2'],
  ])('reject an upgrade that would stop a second member: %s', async (states, message) => {
    await expect(upgrade(running(states))).rejects.toThrow(message)
  })

  test.each<[string, readonly StoredObject[], object]>([
    ['the last pod is down', running('rru'), {}],
    ['all pods are down', running('uuu'), {}],
    ['pods are added', running('rrr'), { replicas: 5 }],
    ['a surplus pod is down', running('rrrur'), {}],
    ['pods are replaced by hand', running('urr', { updateStrategy: { type: 'OnDelete' } }), {}],
    ['an earlier scale-down left volumes', [...running('rrr'), ...claims('data-db-4')], {}],
  ])('allow an upgrade if %s', async (_, objects, values) => {
    expect((await upgrade(objects, values)).has('StatefulSet/db')).toBe(true)
  })

  test('reject a scale-down that no hook would prepare', async () => {
    const values = { replicas: 1, removeMembersOnScaleDown: false }
    await expect(upgrade(running('rrr'), values)).rejects.toThrow('db-1 is still a member')
  })
})
