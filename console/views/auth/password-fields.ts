import type { FormField } from '../../page/form-dialog.js'

/** The fields for a new password, which must be typed twice. */
export const passwordFields = (label: string, hint?: string): FormField[] => [
  { name: 'password', label, type: 'password', ...(hint !== undefined && { hint }) },
  { name: 'repeated', label: 'Type it again', type: 'password' },
]

/** The password from these fields. Throws if they differ. */
export function newPassword({ password = '', repeated }: Readonly<Record<string, string>>): string {
  if (password !== repeated) throw new Error('The two passwords differ.')
  return password
}
