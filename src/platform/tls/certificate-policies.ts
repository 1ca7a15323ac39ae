import type { Certificate } from './certificate.js'

const ANY_POLICY = '551d2000'

/**
 * Whether a chain, leaf first, has a valid policy if one of its CAs requires that (RFC 5280 6.1).
 * Any policy will do, so only the newest level of the policy tree is kept.
 */
export function hasValidPolicies(chain: readonly Certificate[]): boolean {
  /** How many more certificates are exempt from each rule. */
  const left = { explicit: chain.length, mapping: chain.length, any: chain.length }
  /** The policies that the next certificate may assert. */
  let expected = new Set([ANY_POLICY])
  /** Mappings are ignored from the first certificate without policies on. */
  let hasTree = true
  for (const certificate of chain.slice(0, -1).reverse()) {
    const isLeaf = certificate === chain[0]
    const isSelfIssued = certificate.issuer === certificate.subject
    const { policies, policyMappings } = certificate
    const allowsAny = policies.includes(ANY_POLICY) && (left.any > 0 || (isSelfIssued && !isLeaf))
    const named = policies.filter(
      (policy) => policy !== ANY_POLICY && (expected.has(policy) || expected.has(ANY_POLICY)),
    )
    const valid = new Set(allowsAny ? [...named, ...expected] : named)
    if (isLeaf)
      return valid.size > 0 || (left.explicit > 1 && certificate.requireExplicitPolicy > 0)

    hasTree &&= policies.length > 0
    expected = new Set(valid)
    for (const [issuer] of policyMappings) expected.delete(issuer)
    for (const [issuer, subject] of hasTree && left.mapping > 0 ? policyMappings : []) {
      if (issuer === ANY_POLICY || subject === ANY_POLICY) return false
      if (valid.has(issuer) || valid.has(ANY_POLICY)) expected.add(subject)
    }
    const step = isSelfIssued ? 0 : 1
    left.explicit = Math.min(left.explicit - step, certificate.requireExplicitPolicy)
    left.mapping = Math.min(left.mapping - step, certificate.inhibitPolicyMapping)
    left.any = Math.min(left.any - step, certificate.inhibitAnyPolicy)
  }
  return true
}
