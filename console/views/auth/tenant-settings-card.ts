import { nameOfKey } from '../../../src/base/format/key-name.js'
import { TENANT_LIMITS, type Tenant } from '../../../src/core/auth/tenant-role.js'
import { writeAddress } from '../../data/address.js'
import {
  LIMIT_NAMES,
  limitsOf,
  limitText,
  prefixOf,
  tenantOfForm,
} from '../../data/cluster/tenant-form.js'
import { addTenant, removeTenant, updateTenant } from '../../member/tenant-store.js'
import { button, h, link, row, table } from '../../page/elements.js'
import { type FormDialogOptions, type FormField, showFormDialog } from '../../page/form-dialog.js'
import { emptyBox } from '../../page/view.js'
import type { AuthDialogsOptions } from './auth-dialogs.js'

const limitFields = (tenant?: Tenant): FormField[] =>
  TENANT_LIMITS.map((limit) => ({
    name: limit,
    label: LIMIT_NAMES[limit],
    value: tenant === undefined ? '' : limitText(tenant, limit),
    isOptional: true,
    ...(limit === 'maxBytes' && { hint: 'A size such as 200MB or 1GiB.' }),
    ...(limit === 'maxHistoryBytes' && {
      hint: 'The size of uncompacted old values, such as 1GB.',
    }),
  }))

/** Lists, adds, edits and removes tenants. */
export function tenantSettingsCard({
  page: { calls },
  state,
  onDone,
}: AuthDialogsOptions): HTMLElement {
  const ask = async (dialog: FormDialogOptions): Promise<void> => {
    if (await showFormDialog(dialog)) onDone()
  }
  const limitsNote = (): HTMLElement =>
    h('p', {}, 'Leave a limit empty to set none. Members that run etcd do not enforce limits.')
  const add = (): Promise<void> =>
    ask({
      title: 'New tenant',
      text: [limitsNote()],
      fields: [
        { name: 'name', label: 'Name' },
        { name: 'prefix', label: 'Key prefix' },
        ...limitFields(),
      ],
      action: 'Create',
      submit: async (values) => addTenant(calls, tenantOfForm(values)),
    })
  const edit = (tenant: Tenant): Promise<void> =>
    ask({
      title: `Limits of the tenant ${tenant.name}`,
      text: [limitsNote()],
      fields: limitFields(tenant),
      action: 'Save',
      submit: async (values) => updateTenant(calls, { ...tenant, limits: limitsOf(values) }),
    })
  const remove = ({ name }: Tenant): Promise<void> =>
    ask({
      title: `Remove the tenant ${name}?`,
      text: [h('p', {}, 'This removes its limits and cannot be undone. Its keys are not deleted.')],
      action: 'Remove',
      isDangerous: true,
      submit: () => removeTenant(calls, name),
    })
  const tenantRow = (tenant: Tenant): HTMLElement => {
    const prefix = prefixOf(tenant)
    return row(
      tenant.name,
      link(nameOfKey(prefix), writeAddress('keys', { prefix }), { class: 'code' }),
      ...TENANT_LIMITS.map((limit) => limitText(tenant, limit) || 'no limit'),
      h(
        'div',
        { class: 'bar' },
        button('Limits…', () => edit(tenant)),
        button('Remove…', () => remove(tenant), { class: 'danger' }),
      ),
    )
  }
  const columns = ['Tenant', 'Prefix', ...TENANT_LIMITS.map((limit) => LIMIT_NAMES[limit]), '']
  return h(
    'section',
    { class: 'card' },
    h('h2', {}, 'Tenants'),
    state.tenants.length === 0
      ? emptyBox('There are no tenants. A tenant is a key prefix with quotas and a rate limit.')
      : table('Tenants', columns, state.tenants.map(tenantRow)),
    button('New tenant…', add),
  )
}
