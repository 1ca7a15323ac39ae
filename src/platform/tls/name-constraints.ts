/** Checks the name constraints of a chain (RFC 5280 4.2.1.10) as Go does. */
import type { Certificate } from './certificate.js'
import { addressText, domainOf, type GeneralNames, parseMailbox } from './general-names.js'

interface NameRule {
  /** Go's word for this kind of name. */
  readonly title: string
  /** What is compared with the constraints; undefined if the name is malformed. */
  parse(name: string): string | undefined
  matches(name: string, constraint: string, isExcluded: boolean): boolean
}

function matchesDomain(name: string, constraint: string, isExcluded: boolean): boolean {
  const suffix = constraint.toLowerCase()
  if (suffix === '' || name === suffix) return true
  if (name.endsWith(suffix.startsWith('.') ? suffix : `.${suffix}`)) return true
  // A wildcard is excluded if it covers an excluded name.
  const parent = (domain: string): string => /\..*/.exec(domain)?.[0] ?? ''
  return (
    isExcluded && name.startsWith('*') && parent(name) !== '' && parent(name) === parent(suffix)
  )
}

const RULES: Readonly<Record<keyof GeneralNames, NameRule>> = {
  ip: {
    title: 'IP address',
    parse: (address) => address,
    // A constraint is an address followed by its mask.
    matches: (address, network) =>
      network.length === 2 * address.length &&
      [...address].every((byte, at) => {
        const mask = network.charCodeAt(address.length + at)
        return (byte.charCodeAt(0) & mask) === (network.charCodeAt(at) & mask)
      }),
  },
  dns: { title: 'DNS name', parse: domainOf, matches: matchesDomain },
  uri: {
    title: 'URI',
    parse: (uri) => {
      const host = /^[a-z][a-z\d+.-]*:\/\/(?:[^/?#]*@)?([\w.*-]+)(?::\d*)?(?:[/?#]|$)/i.exec(
        uri,
      )?.[1]
      return host === undefined || /^[\d.]+$/.test(host) ? undefined : domainOf(host)
    },
    matches: matchesDomain,
  },
  email: {
    title: 'email address',
    parse: parseMailbox,
    matches: (mailbox, constraint, isExcluded) =>
      constraint.includes('@')
        ? mailbox === parseMailbox(constraint)
        : matchesDomain(mailbox.slice(mailbox.indexOf('@') + 1), constraint, isExcluded),
  },
}

function problemOf(names: GeneralNames, { nameConstraints }: Certificate): string | undefined {
  if (nameConstraints === undefined) return undefined
  for (const kind of ['ip', 'dns', 'uri', 'email'] as const) {
    const rule = RULES[kind]
    const [permitted, excluded] = [nameConstraints.permitted[kind], nameConstraints.excluded[kind]]
    for (const name of names[kind]) {
      const parsed = rule.parse(name)
      const what = `${rule.title} ${JSON.stringify(kind === 'ip' ? addressText(name) : name)}`
      if (parsed === undefined) return `${what} cannot be matched against constraints`
      if (permitted.length > 0 && !permitted.some((one) => rule.matches(parsed, one, false)))
        return `${what} is not permitted by any constraint`
      if (excluded.some((one) => rule.matches(parsed, one, true)))
        return `${what} is excluded by a constraint`
    }
  }
  return undefined
}

/** The first name in a chain, leaf first, that a CA above it does not allow; or `undefined`. */
export function nameConstraintProblem(chain: readonly Certificate[]): string | undefined {
  for (const [at, { names }] of chain.entries()) {
    if (names === undefined) continue
    for (const issuer of chain.slice(at + 1)) {
      const problem = problemOf(names, issuer)
      if (problem !== undefined) return problem
    }
  }
  return undefined
}
