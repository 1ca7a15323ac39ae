import type { FormField } from '../../page/form-dialog.js'

/** The limit of bcrypt. */
const PASSWORD_BYTES_MAX = 72

/** The fields for a new password, which must be typed twice. */
export const passwordFields = (label: string, hint?: string): FormField[] => [
  { name: 'password', label, type: 'password', ...(hint !== undefined && { hint }) },
  { name: 'repeated', label: 'Type it again', type: 'password' },
]

/** The password from these fields. Throws if they differ, or if it is too long. */
export function newPassword({ password = '', repeated }: Readonly<Record<string, string>>): string {
  if (password !== repeated) throw new Error('The two passwords differ.')
  if (new TextEncoder().encode(password).length > PASSWORD_BYTES_MAX) {
    throw new Error(`A password can have at most ${PASSWORD_BYTES_MAX} bytes.`)
  }
  return password
}
