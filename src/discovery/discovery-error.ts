/** Why a member cannot join through a discovery service. `other` has no specific advice. */
type DiscoveryProblem = 'full' | 'duplicate-id' | 'duplicate-name' | 'other'

/** This member cannot join. `message` is etcd's message, which contains `reason`. */
export class DiscoveryError extends Error {
  override readonly name = 'DiscoveryError'
  readonly problem: DiscoveryProblem
  /** The cause, in etcd's wording. */
  readonly reason: string

  constructor(problem: DiscoveryProblem, reason: string, options?: ErrorOptions) {
    super(`failed to join discovery cluster (${reason})`, options)
    this.problem = problem
    this.reason = reason
  }
}

const errorFactory = (problem: DiscoveryProblem, reason: string) => (): DiscoveryError =>
  new DiscoveryError(problem, `discovery: ${reason}`)

export const fullCluster = errorFactory('full', 'cluster is full')
export const duplicateId = errorFactory('duplicate-id', 'found duplicate id')
export const duplicateName = errorFactory('duplicate-name', 'found duplicate name')
export const badSizeKey = errorFactory('other', 'size key is bad')
export const sizeNotFound = errorFactory('other', 'size key not found')
export const badEndpoint = errorFactory('other', 'bad discovery endpoint')
export const invalidUrl = errorFactory('other', 'invalid URL')
export const invalidPeerUrl = errorFactory('other', 'invalid peer URL')
export const tooManyRetries = errorFactory('other', 'too many retries')
