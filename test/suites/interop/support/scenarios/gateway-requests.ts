import type { Prng } from '../../../simulation/world/prng.js'

/** A schema of `/v3/openapi.json`. */
interface Schema {
  readonly $ref?: string
  readonly type?: string
  readonly format?: string
  readonly contentEncoding?: string
  readonly enum?: readonly string[]
  readonly items?: Schema
  readonly properties?: Readonly<Record<string, Schema>>
}
interface Operation {
  readonly requestBody: { readonly content: Readonly<Record<string, { schema: Schema }>> }
}
export interface OpenApi {
  readonly paths: Readonly<Record<string, { readonly post: Operation }>>
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

export interface GatewayRequest {
  readonly method: string
  readonly target: string
  readonly headers: readonly (readonly [name: string, value: string])[]
  /** One character a byte. */
  readonly body: string
  /** Where the body is cut into chunks; undefined = it has a length. */
  readonly cuts: readonly number[] | undefined
}

const DEPTH_MAX = 4
/** A comparison has one of these fields. */
const TARGET_UNION = ['version', 'create_revision', 'mod_revision', 'value', 'lease']
/**
 * Methods that would disrupt the comparison: membership changes, enabling auth, blocking calls, and
 * request streams, whose first request etcd ignores if it is malformed.
 */
const LEFT_OUT = new Set([
  ...['auth/enable', 'cluster/member/add', 'lock/lock', 'election/campaign'],
  ...['watch', 'lease/keepalive'],
])
/** Paths that etcd does not have. */
const OWN = '/v3/overview/'
const ENDLESS = new Set(['election/observe', 'maintenance/snapshot'])

const encoded = (text: string): string => Buffer.from(text, 'latin1').toString('base64')
const KEYS = ['a', 'b', 'c', 'd', 'dir/1', 'dir/2', '', '\0', 'z', '\xff\xfe'].map(encoded)
const ODD_NUMBERS = [
  ...[
    '-1',
    '0',
    '-0',
    '1.0',
    '1.5',
    '1e3',
    '1E+2',
    '"1"',
    '" 1"',
    '"1 "',
    '"-1"',
    '"+1"',
    '"0x10"',
  ],
  ...[
    '"1e3"',
    '"1.0"',
    '""',
    '"x"',
    '"null"',
    '"true"',
    '"[]"',
    '"{}"',
    '"\\u0031"',
    '"01"',
    '"\\""',
  ],
  ...['2147483647', '2147483648', '-2147483649', '4294967295', '4294967296', '"9007199254740993"'],
  ...['9223372036854775807', '9223372036854775808', '-9223372036854775808', '18446744073709551616'],
  ...['true', '[]', '{}', '[1]', '1e400', '00', '1.', '.5', '-', '+1', 'NaN', '"NaN"', 'Infinity'],
]
const ODD_BYTES = [
  ...['""', '"YQ"', '"YQ="', '"YQ==="', '"Y"', '"=="', '"YQ==YQ=="', '"YQ= ="', '"YQ\\n=="'],
  ...['"_-=="', '"\\u0059Q=="', '"YR=="', '"é"', '"YQ==\\r\\n"', '" YQ=="', '"\\u0000"'],
  ...['[256]', '[-1]', '["97"]', '[null]', '[1.5]', '[[]]', '1', 'true', '{}', '"a\tb"'],
]
const ODD_TEXTS = [
  ...['""', '"x"', '"\\u00e9\\n"', '"é"', '"\\ud83d\\ude00"', '"\xff"', '1', 'true', '[]'],
  ...['{}', '["x"]', '"<&>"', '"\\q"', '"\x01"', '"\x7f"', '"\\u2028"', '"/\\/"'],
]
const ODD_BOOLEANS = ['"true"', '1', '0', '"false"', '[]', '{}', 'True', 'tru', 'falsey', '""']
const ODD_ENUMS = [
  '0',
  '1',
  '2',
  '3',
  '99',
  '-1',
  '"0"',
  '"x"',
  '""',
  'true',
  '[]',
  '{}',
  '1.5',
  '"\\u0045Q"',
]
const ODD_WHOLES = [
  ...['', ' ', '\n', '[]', '1', '"x"', 'true', '{', '}', '{}}', '{} {}', '{},', '\xef\xbb\xbf{}'],
  ...['{}x', '[{}]', '{"a":}', '{"a"}', '{a:1}', '{"a":1,}', '//x\n{}', '\0', '{"":{}}'],
]

/** Generates requests for the gateway's methods: most are valid, and the others have one defect. */
export class GatewayRequests {
  readonly #api: OpenApi
  readonly #prng: Prng
  readonly #paths: readonly string[]
  /** The number of unusual values per thousand. */
  #oddness = 0

  constructor(api: OpenApi, prng: Prng) {
    this.#api = api
    this.#prng = prng
    this.#paths = Object.keys(api.paths).filter(
      (path) => !path.startsWith(OWN) && !LEFT_OUT.has(path.slice(4)),
    )
  }

  next(): GatewayRequest {
    const prng = this.#prng
    this.#oddness = prng.pick([0, 0, 20, 60, 200])
    const path = prng.perMille(500)
      ? prng.pick(['/v3/kv/txn', '/v3/kv/range', '/v3/kv/put', '/v3/kv/deleterange'])
      : prng.pick(this.#paths)
    const isEndless = ENDLESS.has(path.slice(4))
    const body = this.#body(path)
    return {
      method: prng.perMille(30)
        ? prng.pick(['GET', 'PUT', 'DELETE', 'PATCH', 'HEAD', 'OPTIONS'])
        : 'POST',
      target: this.#target(path),
      headers: this.#headers(),
      // Such a call ends only when it fails.
      body: isEndless ? `${body.slice(0, -1)}!` : body,
      cuts: prng.perMille(150) ? [prng.below(body.length + 1)] : undefined,
    }
  }

  #target(path: string): string {
    const prng = this.#prng
    if (!prng.perMille(50)) return path
    return prng.pick([
      ...[`${path}?key=YQ==`, `${path}?`, `${path}?limit=1&x`, `${path}/`, `/${path}`, `${path}x`],
      ...[path.replace('/v3/', '/v3beta/'), path.replace('/v3/', '/v3alpha/'), path.toUpperCase()],
      ...[path.replace('kv', 'k%76'), path.replace('/v3/', '/v3/./'), `${path}%20`, `${path}:x`],
      ...[`${path}#x`, `${path}?a=%zz`, `${path}?a;b`, `${path}//`, path.replace('/v3/', '/v3//')],
    ])
  }

  #headers(): [string, string][] {
    const prng = this.#prng
    if (!prng.perMille(80)) return []
    return [
      prng.pick<[string, string]>([
        ['Content-Type', 'text/plain'],
        ['Content-Type', 'application/x-www-form-urlencoded'],
        ['Content-Type', 'application/grpc'],
        ['Content-Type', 'nonsense;;='],
        ['Accept', 'text/html'],
        ['Accept-Encoding', 'gzip'],
        ['Authorization', 'nobody'],
        ['Authorization', 'Basic YTpi'],
        ['Grpc-Timeout', '10S'],
        ['Grpc-Timeout', '10'],
        ['Grpc-Timeout', 'S'],
        ['Grpc-Timeout', '-1S'],
        ['Grpc-Timeout', '123456789S'],
        ['Grpc-Timeout', '1x'],
        ['Grpc-Metadata-Token', 'nobody'],
        ['Grpc-Metadata-Hasleader', 'true'],
        ['Grpc-Metadata-X-Bin', 'YQ=='],
        ['Grpc-Metadata-X-Bin', '***'],
        ['Grpc-Metadata-X', 'a b'],
        ['X-Http-Method-Override', 'GET'],
        ['X-Forwarded-For', '1.2.3.4'],
        ['Origin', 'http://q'],
        ['Cookie', 'a=b'],
      ]),
    ]
  }

  #body(path: string): string {
    const prng = this.#prng
    const operation = this.#api.paths[path]?.post
    const schema = operation?.requestBody.content['application/json']?.schema ?? {}
    if (this.#isOdd(4)) return prng.pick(ODD_WHOLES)
    // Our gateway treats `null` as an empty request.
    const text = this.#value(schema, '', 0).replace(/^null$/, '{}')
    if (!this.#isOdd(4)) return text
    const at = prng.below(text.length + 1)
    return prng.pick([
      text.slice(0, at),
      `${text.slice(0, at)}${prng.pick([...'{}[]",:\\ \n0a\0\xff'])}${text.slice(at)}`,
      `${text.slice(0, at)}${text.slice(at + 1)}`,
    ])
  }

  #isOdd(share = 1): boolean {
    return this.#prng.perMille(this.#oddness / share)
  }

  #value(schema: Schema, name: string, depth: number): string {
    const prng = this.#prng
    if (this.#isOdd(4)) return 'null'
    if (schema.$ref !== undefined) {
      const found = this.#api.components.schemas[schema.$ref.split('/').at(-1) ?? '']
      return this.#value(found ?? {}, name, depth)
    }
    if (schema.items !== undefined) return this.#list(schema.items, name, depth)
    if (schema.properties !== undefined) return this.#object(schema.properties, depth)
    // An active alarm would reject all later writes, and an invalid action crashes etcd.
    if (name === 'action') return prng.pick(['"GET"', '"DEACTIVATE"', '"x"'])
    if (schema.enum !== undefined) {
      return this.#isOdd() ? prng.pick(ODD_ENUMS) : `"${prng.pick(schema.enum)}"`
    }
    if (schema.contentEncoding !== undefined) {
      return this.#isOdd() ? prng.pick(ODD_BYTES) : `"${prng.pick(KEYS)}"`
    }
    if (schema.type === 'boolean') {
      return this.#isOdd() ? prng.pick(ODD_BOOLEANS) : prng.pick(['true', 'false'])
    }
    if (schema.format === undefined) {
      return this.#isOdd() ? prng.pick(ODD_TEXTS) : `"${prng.pick(['x', 'y', 'root', ''])}"`
    }
    // A lease that expired during the run would make the revisions differ.
    if (name === 'TTL') return prng.pick(['600', '"7000"', '9999999999', '1e3'])
    if (this.#isOdd()) return prng.pick(ODD_NUMBERS)
    const number = String(prng.pick([0, 1, 2, 3, 5, 77, prng.below(300)]))
    return prng.perMille(500) ? number : `"${number}"`
  }

  #list(items: Schema, name: string, depth: number): string {
    const prng = this.#prng
    if (this.#isOdd()) return prng.pick(['{}', '1', '""', '[null]', '[[]]', '[1]', '["x"]', '[,]'])
    const count = depth > DEPTH_MAX ? 0 : prng.pick([0, 1, 1, 2, 3])
    return `[${Array.from({ length: count }, () => this.#value(items, name, depth + 1)).join()}]`
  }

  #object(properties: Readonly<Record<string, Schema>>, depth: number): string {
    const prng = this.#prng
    if (this.#isOdd()) return prng.pick(['[]', '1', '"x"', 'true', '{"x":1}', '{"x":{"y":[1]}}'])
    const entries = Object.entries(properties)
    const isChoice = entries.some(([name]) => name.startsWith('request_'))
    const wanted = entries.filter(([name]) => name === 'TTL' || prng.perMille(600))
    const union = 'target' in properties && !this.#isOdd() ? prng.pick(TARGET_UNION) : undefined
    const chosen =
      isChoice && !this.#isOdd()
        ? [prng.pick(entries)]
        : wanted.filter(
            ([name]) => union === undefined || name === union || !TARGET_UNION.includes(name),
          )
    const members = chosen.map(([name, schema]) => {
      const value = this.#value(schema, name, depth + 1)
      return `${this.#name(name)}:${value}`
    })
    const space = prng.perMille(50) ? prng.pick([' ', '\n', '\t', '\r\n', '\v', '\xa0']) : ''
    return `{${prng.shuffled(members).join(`,${this.#isOdd() ? space : ''}`)}}`
  }

  #name(name: string): string {
    const prng = this.#prng
    const camel = name.replace(/_([a-z])/g, (_all, next: string) => next.toUpperCase())
    if (!this.#isOdd()) return `"${prng.perMille(300) ? camel : name}"`
    return prng.pick([
      ...[`"${name.toUpperCase()}"`, `"${name.toLowerCase()}"`, `"${name} "`, `'${name}'`, name],
      `"${camel.charAt(0).toUpperCase()}${camel.slice(1)}"`,
      `"\\u00${name.charCodeAt(0).toString(16)}${name.slice(1)}"`,
    ])
  }
}
