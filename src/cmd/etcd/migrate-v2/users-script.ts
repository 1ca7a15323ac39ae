/**
 * Users and roles of the v2 API as commands that create them in the v3 API. They are printed and
 * not run: the v2 API does not show passwords, so an operator must enter new ones.
 */

import { roleNamesOf, type V2Role, type V2User } from '../../../client/v2/admin.js'

/** All users and roles of a cluster. */
export interface V2Users {
  readonly roles: readonly V2Role[]
  readonly users: readonly V2User[]
  /** Whether the source omits the names that start with `_`. Default: false. */
  readonly mayLackHidden?: boolean
}

/** The v2 role of unauthenticated clients. In v3, such clients have no access to keys. */
const GUEST = 'guest'
const ROOT = 'root'

/** Quotes a string for a POSIX shell. */
const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** Builds a command line. Inserts `--` if a name starts with a dash. */
function command(words: string, ...names: readonly string[]): string {
  const end = names.some((name) => name.startsWith('-')) ? '-- ' : ''
  return `etcdctl ${words} ${end}${names.map(quoted).join(' ')}`
}

/** The v3 key of a permission's path; `undefined` = the migration does not copy that key. */
function keyOf(path: string, cut: string): string | undefined {
  if (cut === '' || path.startsWith(`${cut}/`)) return path.slice(cut.length)
  // A permission for all keys includes these.
  return `${cut}/`.startsWith(path) ? '/' : undefined
}

function* grantCommands({ role, permissions }: V2Role, cut: string): Generator<string> {
  const { read, write } = permissions.kv
  const paths = new Set([...(read ?? []), ...(write ?? [])])
  for (const path of [...paths].sort()) {
    const access = `${read?.includes(path) ? 'read' : ''}${write?.includes(path) ? 'write' : ''}`
    const isPrefix = path.endsWith('*')
    const key = keyOf(isPrefix ? path.slice(0, -1) : path, cut)
    // JSON escapes newlines. Otherwise the rest of a name would escape the comment and be executed.
    const named = `${JSON.stringify(role)}: ${JSON.stringify(path)}`
    if (key === undefined) yield `# role ${named} is not copied`
    else
      yield command(`role grant-permission${isPrefix ? ' --prefix=true' : ''}`, role, access, key)
  }
}

/** Yields one command per line. `cut` is the prefix that the migration strips from each key. */
export function* usersScript(
  { roles, users, mayLackHidden }: V2Users,
  cut: string,
): Generator<string> {
  if (mayLackHidden === true)
    yield '# The source does not list users and roles whose name starts with "_". Add them too.'
  for (const role of roles) {
    if (role.role === ROOT) continue
    if (role.role === GUEST) {
      yield '# There is no role guest in v3: with authentication enabled, only users can access ' +
        'keys.'
      continue
    }
    yield command('role add', role.role)
    yield* grantCommands(role, cut)
  }
  for (const one of users) {
    yield command('user add', one.user)
    for (const name of roleNamesOf(one))
      if (name !== GUEST) yield command('user grant-role', one.user, name)
  }
  yield '# Then: etcdctl auth enable'
}
