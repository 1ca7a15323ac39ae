import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto'
import { findJwtMethod, type JwtMethod } from '../../api/v3/tokens/jwt-method.js'
import { JwtTokens, type JwtTokensOptions } from '../../api/v3/tokens/jwt-tokens.js'
import { NO_TOKENS } from '../../api/v3/tokens/no-tokens.js'
import { SimpleTokens } from '../../api/v3/tokens/simple-tokens.js'
import type { TokenProvider } from '../../api/v3/tokens/token-provider.js'
import { failureText } from '../../base/failure-text.js'
import { exhaustive } from '../../base/invariant.js'
import { parseDurationMs } from '../../cli/go-value.js'
import type { AuthTokenConfig } from '../../config/sections/auth-token.js'
import type { ServerConfig } from '../../config/server-config.js'
import { decodePem } from '../../platform/fs/text-file.js'
import { pemForOpenssl } from '../../platform/tls/pem.js'
import { readPath } from '../../platform/tls/pem-files.js'
import type { Clock, Entropy } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'

const JWT_TTL_DEFAULT = '5m'
const JWT_OPTIONS: readonly string[] = ['sign-method', 'pub-key', 'priv-key', 'ttl']
const MISSING_KEY = 'auth: missing key data'

interface TokenParts {
  readonly config: Pick<ServerConfig, 'authToken' | 'authTokenTtlSeconds'>
  readonly log: Log
  readonly clock: Clock
  readonly entropy: Entropy
  /** The applied index of the member that issues the tokens. */
  readonly appliedIndex: () => number
}

/** Creates the token provider of `--auth-token`. Throws with etcd's message if it is invalid. */
export function createTokens(parts: TokenParts): TokenProvider {
  const { config, log, clock, entropy, appliedIndex } = parts
  const { kind } = config.authToken
  switch (kind) {
    case 'simple': {
      log.warn('simple token is not cryptographically signed')
      const ttlMs = config.authTokenTtlSeconds * 1000
      return new SimpleTokens({ clock, entropy, appliedIndex, ttlMs })
    }
    case 'jwt':
      return new JwtTokens({ clock, ...jwtOptions(config.authToken, log) })
    case '':
      return NO_TOKENS
    default:
      return exhaustive(kind)
  }
}

function jwtOptions({ options }: AuthTokenConfig, log: Log): Omit<JwtTokensOptions, 'clock'> {
  const unknown = [...options.keys()].filter((name) => !JWT_OPTIONS.includes(name))
  if (unknown.length > 0) log.warn('unknown JWT options', { keys: unknown })
  const read = readOptions(options, log)
  return { ...read, ...keysOf(read.method, read.files, log) }
}

interface KeyFiles {
  /** Empty = not given. */
  readonly publicKey: Buffer
  readonly privateKey: Buffer
}

interface ReadOptions {
  readonly method: JwtMethod
  readonly ttlMs: number
  readonly files: KeyFiles
}

/** As in etcd, the cause is logged, and startup fails with the same message for every cause. */
function readOptions(options: ReadonlyMap<string, string>, log: Log): ReadOptions {
  const get = (name: string): string => options.get(name) ?? ''
  const fileOf = (name: string): Buffer =>
    get(name) === '' ? Buffer.alloc(0) : readPath(get(name))
  try {
    const ttl = parseDurationMs(get('ttl') || JWT_TTL_DEFAULT)
    if (ttl.kind === 'refused') throw new Error(ttl.reason)
    if (ttl.value <= 0) throw new Error(`a token would expire immediately: ttl=${get('ttl')}`)
    const files = { publicKey: fileOf('pub-key'), privateKey: fileOf('priv-key') }
    const method = findJwtMethod(get('sign-method'))
    if (method === undefined) throw new Error('auth: invalid auth signature method')
    return { method, ttlMs: ttl.value, files }
  } catch (error) {
    log.error('problem loading JWT options', { error: failureText(error) })
    throw new Error('auth: invalid auth options', { cause: error })
  }
}

type Keys = Pick<JwtTokensOptions, 'verifyingKey' | 'signingKey'>

function keysOf(method: JwtMethod, { publicKey, privateKey }: KeyFiles, log: Log): Keys {
  if (method.keyKind === 'secret') {
    if (privateKey.length === 0) throw new Error(MISSING_KEY)
    // Every byte is part of a secret, which other members and token issuers use unchanged.
    const secret = createSecretKey(privateKey)
    return { verifyingKey: secret, signingKey: secret }
  }
  const given = publicKey.length === 0 ? undefined : keyFrom(createPublicKey, publicKey, method)
  if (privateKey.length === 0) {
    if (given === undefined) throw new Error(MISSING_KEY)
    return { verifyingKey: given, signingKey: undefined }
  }
  const signingKey = keyFrom(createPrivateKey, privateKey, method)
  const verifyingKey = createPublicKey(signingKey)
  // As in etcd 3.5, the private key takes precedence. Other members may have a different key.
  if (given !== undefined && !given.equals(verifyingKey)) {
    log.warn("auth: public and private keys don't match; the private one is used")
  }
  return { verifyingKey, signingKey }
}

/** Throws if the key type does not match the signing method. */
function keyFrom(
  read: (pem: string) => KeyObject,
  pem: Buffer,
  { name, keyKind, curve }: JwtMethod,
): KeyObject {
  const key = readKey(read, pem, name)
  const { asymmetricKeyType: kind, asymmetricKeyDetails: details } = key
  if (kind !== keyKind || (curve !== undefined && details?.namedCurve !== curve)) {
    const found = details?.namedCurve ?? kind
    const wanted = curve ?? keyKind
    throw new Error(`auth: ${name} signs with a key of the kind ${wanted}, not ${found}`)
  }
  return key
}

function readKey(read: (pem: string) => KeyObject, pem: Buffer, method: string): KeyObject {
  try {
    return read(pemForOpenssl(decodePem(pem)))
  } catch (cause) {
    throw new Error(`auth: the key for ${method} is not a PEM key`, { cause })
  }
}
