import { type ByteString, prefixEnd, toBase64 } from '../../../src/base/bytes/byte-string.js'
import { keyOfName } from '../../../src/base/format/key-name.js'
import { tenantNameOf } from '../../../src/core/auth/tenant-role.js'
import { rangeText } from '../../data/keys/key-range.js'
import { nameText } from '../../data/user-name.js'
import {
  type AuthState,
  PERMISSION_TYPES,
  type RolePermission,
  readRole,
  readUser,
} from '../../member/auth-reader.js'
import type { CHANGES } from '../../member/change-calls.js'
import type { Calls } from '../../member/lost-response.js'
import { RepeatingCalls } from '../../member/lost-response.js'
import { CallFailure, noPasswordAdvice } from '../../member/member-client.js'
import { hasNoPassword } from '../../member/status-reader.js'
import type { Action } from '../../page/act.js'
import { act, oneChange } from '../../page/act.js'
import { h, warning } from '../../page/elements.js'
import { showNotice } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'
import { newPassword, passwordFields } from './password-fields.js'

const ROOT = 'root'
const NAME = { name: 'name', label: 'Name' } as const
const NEEDS_ROOT =
  'While authentication is enabled, the user root must exist and have the role root. Disable authentication first.'
const LOCKS_OUT =
  'You are signed in as this user, and will no longer be able to manage users. Only another administrator can give that permission back.'

type PermissionRange = Pick<RolePermission, 'key' | 'end'>

/** The roles of root while it is created again, so that a failed attempt does not lose them. */
const createRootRoles = (): Set<string> => new Set()

/** The dialogs that manage users and roles. */
export function authDialogs(page: Page, state: AuthState) {
  const ask = (action: Action): Promise<boolean> => act(page, action)
  /** Confirms that `what` is deleted or revoked: the user `name`, a `role`, or a user's role. */
  const confirm = (path: keyof typeof CHANGES, body: Record<string, string>, what: string) => {
    const action = path.endsWith('delete') ? 'Delete' : 'Revoke'
    const { name, role = ROOT, key } = body
    const takesRoot = role === ROOT && key === undefined
    if (state.isEnabled && takesRoot && (name ?? ROOT) === ROOT)
      return showNotice('root is required', NEEDS_ROOT)
    const locksOut = takesRoot && name !== undefined && name === page.calls.user
    return ask({
      title: `${action} the ${what}?`,
      text: [action === 'Delete' && 'This cannot be undone.', locksOut && warning(LOCKS_OUT)],
      action,
      isDangerous: true,
      submit: oneChange(path, body, `${action}d the ${what}.`),
    })
  }
  /** Enabling and disabling authentication both end the session. */
  const endWarnings = (): HTMLElement[] =>
    page.session.warnings().map((text) => h('p', { class: 'failure' }, text))

  /**
   * Authentication needs a user root with the role root. An existing root is created again, because
   * the API neither reveals that a user was created without a password nor gives it one.
   */
  const turnOn = async (calls: Calls, password: string): Promise<string> => {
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
    await new RepeatingCalls(calls).repeat(() => page.sessions.authenticate(ROOT, password))
    return 'Authentication is enabled.'
  }
  const changePassword = async (calls: Calls, name: string, password: string): Promise<string> => {
    if (await hasNoPassword(page.calls, name)) throw new Error(noPasswordAdvice(name))
    await calls.call('auth/user/changepw', { name, password })
    // The change ends the user's tokens. It also succeeds, without effect, for a user that was
    // created without a password, which with authentication only a sign-in reveals.
    if (name === page.calls.user) await page.sessions.authenticate(name, password)
    else if (state.isEnabled) {
      await page.calls.authenticate(name, password).catch((error: unknown) => {
        if (error instanceof CallFailure && error.message === noPasswordAdvice(name)) throw error
      })
    }
    return `The password of ${nameText(name)} was changed.`
  }
  /** A role has one permission per range, so a grant would replace the earlier one. */
  const grantPermission = async (
    calls: Calls,
    name: string,
    type: string,
    range: PermissionRange,
  ): Promise<string> => {
    const { permissions } = await readRole(calls, name)
    const before = permissions.find(({ key, end }) => key === range.key && end === range.end)
    const both = before === undefined || before.type === type ? type : 'read and write'
    const permType = Object.entries(PERMISSION_TYPES).find(([, text]) => text === both)?.[0]
    const perm = { permType, key: toBase64(range.key), range_end: toBase64(range.end) }
    await calls.call('auth/role/grant', { name, perm })
    return `${nameText(name)} may now ${both} ${rangeText(range.key, range.end)}`
  }

  return {
    turnOn() {
      const hint = state.hasRootUser
        ? 'It replaces the current password of root. To keep that password, enter it.'
        : 'Store it safely: only root can disable authentication.'
      return ask({
        title: 'Enable authentication?',
        text: [
          'Every v3 client will need a user name and password. Other v3 clients are rejected immediately.',
          'Clients of the v2 API will need a user with the root role, unless v2 authentication is enabled.',
          ...endWarnings(),
        ],
        fields: passwordFields('Password for the root user', hint),
        action: 'Enable',
        isDangerous: true,
        submit: async (given, calls) => turnOn(calls, newPassword(given)),
      })
    },
    turnOff: () =>
      ask({
        title: 'Disable authentication?',
        text: ['Everyone who can connect may then read and change everything.', ...endWarnings()],
        action: 'Disable',
        isDangerous: true,
        submit: async (_, calls) => {
          await calls.call('auth/disable')
          page.sessions.signOut()
          return 'Authentication is disabled.'
        },
      }),
    addUser: () =>
      ask({
        title: 'New user',
        fields: [NAME, ...passwordFields('Password')],
        action: 'Create',
        submit: async (given, calls) => {
          const name = newName(given)
          await calls.call('auth/user/add', { name, password: newPassword(given) })
          return `The user ${nameText(name)} was created.`
        },
      }),
    deleteUser: (name: string) => confirm('auth/user/delete', { name }, `user ${nameText(name)}`),
    changePassword: (name: string) =>
      ask({
        title: `New password for ${nameText(name)}`,
        fields: passwordFields(
          'Password',
          'A user that was created without a password cannot get one.',
        ),
        action: 'Change',
        submit: async (given, calls) => changePassword(calls, name, newPassword(given)),
      }),
    async grantRole(user: string, held: readonly string[]) {
      const title = `Grant a role to ${nameText(user)}`
      const { roles = [] } = await page.calls.call<{ roles?: string[] }>('auth/role/list')
      const names = roles.filter((name) => !held.includes(name) && tenantNameOf(name) === undefined)
      if (names.length === 0)
        return showNotice(title, 'There is no role left to grant. Create one with “New role…”.')
      return ask({
        title,
        fields: [
          { name: 'role', label: 'Role', options: names.map((one) => [one, nameText(one)]) },
        ],
        action: 'Grant',
        submit: oneChange('auth/user/grant', { user }, 'The role was granted.'),
      })
    },
    revokeRole: (name: string, role: string) =>
      confirm('auth/user/revoke', { name, role }, `role ${nameText(role)} from ${nameText(name)}`),
    addRole: () =>
      ask({
        title: 'New role',
        fields: [NAME],
        action: 'Create',
        submit: async (given, calls) =>
          calls.call('auth/role/add', { name: newName(given) }).then(() => 'The role was created.'),
      }),
    deleteRole: (role: string) => confirm('auth/role/delete', { role }, `role ${nameText(role)}`),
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
        submit: async ({ type = '', range = '', key = '' }, calls) =>
          grantPermission(calls, name, type, rangeOf(range, keyOfName(key))),
      }),
    revokePermission(role: string, { key, end }: RolePermission) {
      const body = { role, key: toBase64(key), range_end: toBase64(end) }
      return confirm(
        'auth/role/revoke',
        body,
        `permission of ${nameText(role)} for ${rangeText(key, end)}`,
      )
    },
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
