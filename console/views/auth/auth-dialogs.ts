import { type ByteString, prefixEnd, toBase64 } from '../../../src/base/bytes/byte-string.js'
import { keyOfName } from '../../../src/base/format/key-name.js'
import { rangeText } from '../../data/keys/key-range.js'
import { nameText } from '../../data/user-name.js'
import {
  type AuthState,
  PERMISSION_TYPES,
  type RolePermission,
  readRole,
  readUser,
} from '../../member/auth-reader.js'
import { CallFailure, noPasswordAdvice } from '../../member/member-client.js'
import { h } from '../../page/elements.js'
import { type FormDialogOptions, type FormField, showFormDialog } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'
import { newPassword, passwordFields } from './password-fields.js'

const ROOT = 'root'
const NAME = { name: 'name', label: 'Name' } as const
const NEEDS_ROOT =
  'While authentication is enabled, the user root must exist and have the role root. Disable authentication first.'

type PermissionRange = Pick<RolePermission, 'key' | 'end'>

/** The roles of root while it is created again, so that a failed attempt does not lose them. */
const createRootRoles = (): Set<string> => new Set()

export interface AuthDialogsOptions {
  readonly page: Page
  readonly state: AuthState
  readonly onDone: () => void
}

/** The dialogs that manage users and roles. */
export function authDialogs({ page, state, onDone }: AuthDialogsOptions) {
  const { calls } = page
  const ask = async (dialogOptions: FormDialogOptions): Promise<void> => {
    if (await showFormDialog(dialogOptions)) onDone()
  }
  const explainRoot = async (): Promise<void> => {
    const text = [h('p', {}, NEEDS_ROOT)]
    await showFormDialog({ title: 'root is required', text, action: 'Close', isNotice: true })
  }
  const isRequired = (...names: readonly string[]): boolean =>
    state.isEnabled && names.every((name) => name === ROOT)
  const confirm = (title: string, action: string, submit: () => Promise<unknown>): Promise<void> =>
    ask({ title, action, submit, isDangerous: true })
  const confirmDeletion = (title: string, submit: () => Promise<unknown>): Promise<void> =>
    ask({
      title,
      text: [h('p', {}, 'This cannot be undone.')],
      action: 'Delete',
      submit,
      isDangerous: true,
    })
  /** Enabling and disabling authentication both end the session. */
  const endWarnings = (): HTMLElement[] =>
    page.session.warnings().map((warning) => h('p', { class: 'failure' }, warning))
  const choice = (name: string, label: string, names: readonly string[]): FormField => ({
    name,
    label,
    options: names.map((one) => [one, nameText(one)]),
  })

  /**
   * Authentication needs a user root with the role root. An existing root is created again, because
   * the API neither reveals that a user was created without a password nor gives it one.
   */
  const turnOn = async (password: string): Promise<void> => {
    const { users = [] } = await calls.call<{ users?: string[] }>('auth/user/list')
    const { roles = [] } = await calls.call<{ roles?: string[] }>('auth/role/list')
    const kept = page.session.own(createRootRoles)
    if (!roles.includes(ROOT)) await calls.call('auth/role/add', { name: ROOT })
    if (users.includes(ROOT)) {
      // If the member rejects the password, root is left as it was.
      await calls.call('auth/user/changepw', { name: ROOT, password })
      for (const role of (await readUser(calls, ROOT)).roles) kept.add(role)
      await calls.call('auth/user/delete', { name: ROOT })
    }
    await calls.call('auth/user/add', { name: ROOT, password })
    for (const role of new Set([ROOT, ...roles.filter((one) => kept.has(one))]))
      await calls.call('auth/user/grant', { user: ROOT, role })
    kept.clear()
    await calls.call('auth/enable')
    await page.sessions.authenticate(ROOT, password)
  }
  const changePassword = async (name: string, password: string): Promise<void> => {
    await calls.call('auth/user/changepw', { name, password })
    // The change ends the user's tokens. It also succeeds, without effect, for a user that was
    // created without a password, which only a sign-in reveals.
    if (name === calls.user) await page.sessions.authenticate(name, password)
    else if (state.isEnabled) {
      await calls.authenticate(name, password).catch((error: unknown) => {
        if (error instanceof CallFailure && error.message === noPasswordAdvice(name)) throw error
      })
    }
    page.notify(`The password of ${nameText(name)} was changed.`)
  }
  /** A role has one permission per range, so a grant would replace the earlier one. */
  const grantPermission = async (
    name: string,
    type: string,
    range: PermissionRange,
  ): Promise<void> => {
    const { permissions } = await readRole(calls, name)
    const before = permissions.find(({ key, end }) => key === range.key && end === range.end)
    const both = before === undefined || before.type === type ? type : 'read and write'
    const permType = Object.entries(PERMISSION_TYPES).find(([, text]) => text === both)?.[0]
    const perm = { permType, key: toBase64(range.key), range_end: toBase64(range.end) }
    await calls.call('auth/role/grant', { name, perm })
    page.notify(`${nameText(name)} may now ${both} ${rangeText(range.key, range.end)}`)
  }

  return {
    turnOn() {
      const hasRoot = state.users.some(({ name }) => name === ROOT)
      const hint = hasRoot
        ? 'It replaces the current password of root. To keep that password, enter it.'
        : 'Store it safely: only root can disable authentication.'
      return ask({
        title: 'Enable authentication?',
        text: [
          h(
            'p',
            {},
            'Every v3 client will need a user name and password. Other v3 clients are rejected immediately.',
          ),
          h(
            'p',
            {},
            'Clients of the v2 API will need a user with the root role, unless v2 authentication is enabled.',
          ),
          ...endWarnings(),
        ],
        fields: passwordFields('Password for the root user', hint),
        action: 'Enable',
        isDangerous: true,
        submit: async (given) => turnOn(newPassword(given)),
      })
    },
    turnOff: () =>
      ask({
        title: 'Disable authentication?',
        text: [
          h('p', {}, 'Everyone who can connect may then read and change everything.'),
          ...endWarnings(),
        ],
        action: 'Disable',
        isDangerous: true,
        submit: async () => {
          await calls.call('auth/disable')
          page.sessions.signOut()
        },
      }),
    addUser: () =>
      ask({
        title: 'New user',
        fields: [NAME, ...passwordFields('Password')],
        action: 'Create',
        submit: async (given) => {
          const name = newName(given)
          await calls.call('auth/user/add', { name, password: newPassword(given) })
          page.notify(`The user ${nameText(name)} was created.`)
        },
      }),
    deleteUser: (name: string) =>
      isRequired(name)
        ? explainRoot()
        : confirmDeletion(`Delete the user ${nameText(name)}?`, () =>
            calls.call('auth/user/delete', { name }),
          ),
    changePassword: (name: string) =>
      ask({
        title: `New password for ${nameText(name)}`,
        fields: passwordFields(
          'Password',
          'A user that was created without a password cannot get one.',
        ),
        action: 'Change',
        submit: async (given) => changePassword(name, newPassword(given)),
      }),
    grantRole: (user: string) =>
      ask({
        title: `Grant a role to ${nameText(user)}`,
        fields: [
          choice(
            'role',
            'Role',
            state.roles.map(({ name }) => name),
          ),
        ],
        action: 'Grant',
        submit: ({ role }) => calls.call('auth/user/grant', { user, role }),
      }),
    revokeRole: (name: string, role: string) =>
      isRequired(name, role)
        ? explainRoot()
        : confirm(`Revoke the role ${nameText(role)} from ${nameText(name)}?`, 'Revoke', () =>
            calls.call('auth/user/revoke', { name, role }),
          ),
    addRole: () =>
      ask({
        title: 'New role',
        fields: [NAME],
        action: 'Create',
        submit: async (given) => calls.call('auth/role/add', { name: newName(given) }),
      }),
    deleteRole: (role: string) =>
      isRequired(role)
        ? explainRoot()
        : confirmDeletion(`Delete the role ${nameText(role)}?`, () =>
            calls.call('auth/role/delete', { role }),
          ),
    grantPermission: (name: string) =>
      ask({
        title: `Grant a permission to ${nameText(name)}`,
        fields: [
          {
            name: 'type',
            label: 'Permission',
            options: Object.values(PERMISSION_TYPES).map((type) => [type, type]),
            hint: 'It adds to the role’s permission for the same keys. To reduce that, revoke it first.',
          },
          {
            name: 'range',
            label: 'Keys',
            options: [
              ['prefix', 'all keys with a prefix'],
              ['key', 'one key'],
            ],
          },
          {
            name: 'key',
            label: 'Key',
            isOptional: true,
            hint: 'An empty prefix matches all keys.',
          },
        ],
        action: 'Grant',
        submit: async ({ type = '', range = '', key = '' }) =>
          grantPermission(name, type, rangeOf(range, keyOfName(key))),
      }),
    revokePermission: (role: string, { key, end }: RolePermission) =>
      confirm(
        `Revoke the permission of ${nameText(role)} for ${rangeText(key, end)}?`,
        'Revoke',
        () =>
          calls.call('auth/role/revoke', { role, key: toBase64(key), range_end: toBase64(end) }),
      ),
  }
}

/** A space at either end is almost always a typing error. */
function newName({ name = '' }: Readonly<Record<string, string>>): string {
  if (name !== name.trim()) throw new Error('The name must not start or end with a space.')
  return name
}

function rangeOf(kind: string, key: ByteString): PermissionRange {
  if (kind !== 'key') return { key: key === '' ? '\0' : key, end: prefixEnd(key) }
  if (key === '') throw new Error('The key must not be empty.')
  return { key, end: '' }
}
