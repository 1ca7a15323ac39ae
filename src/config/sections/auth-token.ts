import { type Parsed, refused, value } from '../../cli/go-value.js'

const KINDS = ['simple', 'jwt', ''] as const

/** The parsed `--auth-token`: the token type and its options. */
export interface AuthTokenConfig {
  /** Empty disables tokens: users are then identified by certificate only. */
  readonly kind: (typeof KINDS)[number]
  readonly options: ReadonlyMap<string, string>
}

const INVALID = refused('auth: invalid auth options')

/** Reads `kind,name=value,…`; each name at most once. */
export function parseAuthToken(text: string): Parsed<AuthTokenConfig> {
  const [given = '', ...pairs] = text.split(',')
  const kind = KINDS.find((known) => known === given)
  if (kind === undefined) return INVALID
  const options = new Map<string, string>()
  for (const pair of pairs) {
    const [name = '', option, ...rest] = pair.split('=')
    if (option === undefined || rest.length > 0 || options.has(name)) return INVALID
    options.set(name, option)
  }
  return value({ kind, options })
}
