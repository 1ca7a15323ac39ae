import { nameText } from '../data/user-name.js'
import { paragraph } from './elements.js'
import type { FormField } from './form-dialog.js'
import { showFormDialog } from './form-dialog.js'
import type { Session } from './session.js'

const NEEDS_USER =
  'Authentication is enabled on this cluster. Sign in as a user that has a password; a client certificate alone cannot sign in.'

export const loginFields = (value = ''): FormField[] => [
  { name: 'name', label: 'User', value },
  { name: 'password', label: 'Password', type: 'password', isOptional: true },
]

/** Prompts for a user name and password, to replace or continue `session`. False = cancelled. */
export function showSignInDialog(
  session: Session,
  authenticate: (name: string, password: string) => Promise<void>,
): Promise<boolean> {
  const { user } = session
  const ended = `The session of ${nameText(user ?? '')} has ended, because its token is no longer valid.`
  const hasWork = user !== undefined && session.warnings().length > 0
  return showFormDialog({
    title: 'Sign in',
    text: [
      paragraph(user === undefined ? NEEDS_USER : ended),
      hasWork && `Sign in as ${nameText(user)} again to continue the unfinished work.`,
    ],
    fields: loginFields(),
    action: 'Sign in',
    outlivesView: true,
    submit: ({ name = '', password = '' }) => authenticate(name, password),
  })
}
