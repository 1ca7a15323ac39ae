// Goal: event JSON has etcd's field order, and omits zero values. Method: compare random node trees
// with JSON.stringify of a reference object.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { isPlainText, Quoter } from '../../../src/base/format/go-json.js'
import { formatRfc3339Nano } from '../../../src/base/format/rfc3339.js'
import { encodeV2Event, type V2Event, type V2NodeView } from '../../../src/core/v2store/event.js'

/** Text in which Go and JavaScript escape the same. */
const text = fc.string({ unit: fc.constantFrom('a', '/', '_', '"', '\\', '\n', 'é', '😀', ' ') })
const index = fc.oneof(fc.constant(0), fc.maxSafeNat())
const { node } = fc.letrec<{ node: V2NodeView }>((tie) => ({
  node: fc
    .record({
      key: fc.oneof(
        fc.constant('/1'),
        text,
        text.map((rest) => `/1${rest}`),
      ),
      value: fc.option(text, { nil: undefined }),
      dir: fc.boolean(),
      expirationNs: fc.option(fc.bigInt({ min: 0n, max: 1n << 61n }), { nil: undefined }),
      ttlSeconds: fc.oneof(fc.constant(0), fc.integer()),
      nodes: fc.option(fc.array(tie('node'), { maxLength: 3, depthIdentifier: 'node' }), {
        nil: undefined,
      }),
      modifiedIndex: index,
      createdIndex: index,
      isPlain: fc.boolean(),
    })
    .map((drawn) => ({
      ...drawn,
      // The hint may be absent.
      isPlain: drawn.isPlain && drawn.value !== undefined ? isPlainText(drawn.value) : undefined,
    })),
}))
const event: fc.Arbitrary<V2Event> = fc.record({
  action: fc.constantFrom('get', 'set', 'delete'),
  node,
  prevNode: fc.option(node, { nil: undefined }),
  etcdIndex: index,
  refresh: fc.boolean(),
})

function shown(view: V2NodeView, prefix: string): object {
  const key = view.key.startsWith(prefix) ? view.key.slice(prefix.length) : view.key
  const { expirationNs, nodes } = view
  return {
    key: key || undefined,
    value: view.value,
    dir: view.dir || undefined,
    expiration: expirationNs === undefined ? undefined : formatRfc3339Nano(expirationNs),
    ttl: view.ttlSeconds || undefined,
    nodes: nodes?.length ? nodes.map((below) => shown(below, prefix)) : undefined,
    modifiedIndex: view.modifiedIndex || undefined,
    createdIndex: view.createdIndex || undefined,
  }
}

test('an event is encoded like the reference object', () => {
  fc.assert(
    fc.property(event, fc.constantFrom('', '/1'), (drawn, prefix) => {
      const { action, prevNode } = drawn
      const twin = {
        action,
        node: shown(drawn.node, prefix),
        prevNode: prevNode === undefined ? undefined : shown(prevNode, prefix),
        refresh: drawn.refresh || undefined,
      }
      const quoter = new Quoter()
      const encoded = encodeV2Event(drawn, prefix, quoter)
      expect(encoded).toBe(JSON.stringify(twin))
      expect(quoter.isAscii).toBe(Buffer.byteLength(encoded) === encoded.length)
    }),
  )
})

test.each<Partial<V2NodeView>>([
  {},
  { key: '/1' },
  { key: '/1/"' },
  { value: '"' },
  { dir: true },
  { expirationNs: 1n },
  { ttlSeconds: 5 },
  { modifiedIndex: 0 },
  { createdIndex: 0 },
])('a plain file with %o is encoded like the reference object', (change) => {
  const file = { key: '/1/a', value: 'v', dir: false, ttlSeconds: 0 }
  const node = { ...file, modifiedIndex: 2, createdIndex: 1, ...change }
  const encoded = encodeV2Event({ action: 'get', node, etcdIndex: 2, refresh: false }, '/1')
  expect(encoded).toBe(JSON.stringify({ action: 'get', node: shown(node, '/1') }))
})

test('a node with only its indexes omits all other fields', () => {
  const node = { key: '/1', dir: false, ttlSeconds: 0, modifiedIndex: 5, createdIndex: 4 }
  const encoded = encodeV2Event({ action: 'get', node, etcdIndex: 5, refresh: false }, '/1')
  expect(encoded).toBe('{"action":"get","node":{"modifiedIndex":5,"createdIndex":4}}')
})
