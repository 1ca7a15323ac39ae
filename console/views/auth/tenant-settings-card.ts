import { TENANT_LIMITS, type Tenant } from '../../../src/core/auth/tenant-role.js'
import { writeAddress } from '../../data/address.js'
import {
  LIMIT_NAMES,
  limitsOf,
  limitText,
  prefixOf,
  tenantOfForm,
} from '../../data/cluster/tenant-form.js'
import { shownName } from '../../data/keys/shown-name.js'
import type { AuthState } from '../../member/auth-reader.js'
import { addTenant, removeTenant, updateTenant } from '../../member/tenant-store.js'
import { act } from '../../page/act.js'
import { bar, button, card, link, row, table } from '../../page/elements.js'
import type { FormField } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'
import { emptyBox } from '../../page/view.js'

const LIMITS_NOTE = 'Leave a limit empty to set none. Members that run etcd do not enforce limits.'
const NO_TENANTS = 'There are no tenants. A tenant is a key prefix with quotas and a rate limit.'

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
export function tenantSettingsCard(page: Page, state: AuthState, search: string): HTMLElement {
  const add = (): Promise<boolean> =>
    act(page, {
      title: 'New tenant',
      text: [LIMITS_NOTE],
      fields: [
        { name: 'name', label: 'Name' },
        { name: 'prefix', label: 'Key prefix' },
        ...limitFields(),
      ],
      action: 'Create',
      submit: async (values, calls) =>
        addTenant(calls, tenantOfForm(values)).then(() => 'The tenant was created.'),
    })
  const edit = (tenant: Tenant): Promise<boolean> =>
    act(page, {
      title: `Limits of the tenant ${tenant.name}`,
      text: [LIMITS_NOTE],
      fields: limitFields(tenant),
      action: 'Save',
      submit: async (values, calls) =>
        updateTenant(calls, { ...tenant, limits: limitsOf(values) }).then(
          () => 'The limits were saved.',
        ),
    })
  const remove = ({ name }: Tenant): Promise<boolean> =>
    act(page, {
      title: `Remove the tenant ${name}?`,
      text: ['This removes its limits and cannot be undone. Its keys are not deleted.'],
      action: 'Remove',
      isDangerous: true,
      submit: (_, calls) => removeTenant(calls, name).then(() => 'The tenant was removed.'),
    })
  const tenantRow = (tenant: Tenant): HTMLElement => {
    const prefix = prefixOf(tenant)
    return row(
      tenant.name,
      link(shownName(prefix), writeAddress('keys', { prefix }), { class: 'code' }),
      ...TENANT_LIMITS.map((limit) => limitText(tenant, limit) || 'no limit'),
      bar(
        button('Limits…', () => edit(tenant)),
        button('Remove…', () => remove(tenant), { class: 'danger' }),
      ),
    )
  }
  const columns = ['Tenant', 'Prefix', ...TENANT_LIMITS.map((limit) => LIMIT_NAMES[limit]), '']
  return card(
    'Tenants',
    state.tenants.length === 0
      ? emptyBox(search === '' ? NO_TENANTS : 'No tenant matches the search.')
      : table('Tenants', columns, state.tenants.map(tenantRow)),
    button('New tenant…', add),
  )
}
