import { CallFailure } from './member-client.js'

/** Whether a write failed because its lease has expired or was revoked. */
export const isLeaseNotFound = (error: unknown): boolean =>
  error instanceof CallFailure && error.message.endsWith('requested lease not found')
