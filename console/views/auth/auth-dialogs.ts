import { type ByteString, prefixEnd, toBase64 } from '../../data/byte-string.js'
import { keyOfName } from '../../data/keys/key-name.js'
import { rangeText } from '../../data/keys/key-range.js'
import type { AuthState, RolePermission } from '../../member/auth-reader.js'
import { h } from '../../page/elements.js'
import { type FormDialogOptions, type FormField, showFormDialog } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'

const ROOT = 'root'
const NAME = { name: 'name', label: 'Name' } as const
const PASSWORD = { name: 'password', label: 'Password', type: 'password' } as const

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
  const choice = (name: string, label: string, names: readonly string[]): FormField => ({
    name,
    label,
    options: names.map((one) => [one, one]),
  })

  /** etcd requires a user root with the role root before authentication can be enabled. */
  const turnOn = async (password: string): Promise<void> => {
    const root = state.users.find(({ name }) => name === ROOT)
    if (root === undefined) await calls.call('auth/user/add', { name: ROOT, password })
    else if (password !== '') await calls.call('auth/user/changepw', { name: ROOT, password })
    if (!state.roles.some(({ name }) => name === ROOT)) {
      await calls.call('auth/role/add', { name: ROOT })
    }
    if (root?.roles.includes(ROOT) !== true) {
      await calls.call('auth/user/grant', { user: ROOT, role: ROOT })
    }
    await calls.call('auth/enable')
    if (password !== '') await page.sessions.authenticate(ROOT, password)
  }

  return {
    turnOn() {
      const hasRoot = state.users.some(({ name }) => name === ROOT)
      const hint = hasRoot
        ? 'Leave it empty to keep the current password.'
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
        ],
        fields: [{ ...PASSWORD, label: 'Password for the root user', isOptional: hasRoot, hint }],
        action: 'Enable',
        isDangerous: true,
        submit: ({ password = '' }) => turnOn(password),
      })
    },
    turnOff: () =>
      ask({
        title: 'Disable authentication?',
        text: [h('p', {}, 'Everyone who can connect may then read and change everything.')],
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
        fields: [NAME, PASSWORD],
        action: 'Create',
        submit: (user) => calls.call('auth/user/add', user),
      }),
    deleteUser: (name: string) =>
      confirmDeletion(`Delete the user ${name}?`, () => calls.call('auth/user/delete', { name })),
    changePassword: (name: string) =>
      ask({
        title: `New password for ${name}`,
        fields: [PASSWORD],
        action: 'Change',
        submit: ({ password }) => calls.call('auth/user/changepw', { name, password }),
      }),
    grantRole: (user: string) =>
      ask({
        title: `Grant a role to ${user}`,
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
      confirm(`Revoke the role ${role} from ${name}?`, 'Revoke', () =>
        calls.call('auth/user/revoke', { name, role }),
      ),
    addRole: () =>
      ask({
        title: 'New role',
        fields: [NAME],
        action: 'Create',
        submit: (role) => calls.call('auth/role/add', role),
      }),
    deleteRole: (role: string) =>
      confirmDeletion(`Delete the role ${role}?`, () => calls.call('auth/role/delete', { role })),
    grantPermission: (name: string) =>
      ask({
        title: `Grant a permission to ${name}`,
        fields: [
          {
            name: 'permType',
            label: 'Permission',
            options: [
              ['READ', 'read'],
              ['WRITE', 'write'],
              ['READWRITE', 'read and write'],
            ],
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
        submit: ({ permType, range = '', key = '' }) =>
          calls.call('auth/role/grant', {
            name,
            perm: { permType, ...rangeOf(range, keyOfName(key)) },
          }),
      }),
    revokePermission: (role: string, { key, end }: RolePermission) =>
      confirm(`Revoke the permission of ${role} for ${rangeText(key, end)}?`, 'Revoke', () =>
        calls.call('auth/role/revoke', { role, key: toBase64(key), range_end: toBase64(end) }),
      ),
  }
}

function rangeOf(kind: string, key: ByteString): Readonly<Record<string, string>> {
  if (kind === 'key') {
    if (key === '') throw new Error('The key must not be empty.')
    return { key: toBase64(key) }
  }
  return { key: toBase64(key === '' ? '\0' : key), range_end: toBase64(prefixEnd(key)) }
}
