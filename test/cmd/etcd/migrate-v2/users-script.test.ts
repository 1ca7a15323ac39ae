// Goal: v2 users and permissions are translated into v3 commands that are safe to run. Method:
// users as the v2 API lists them.
import { expect, test } from 'vitest'
import { usersScript, type V2Users } from '../../../../src/cmd/etcd/migrate-v2/users-script.js'

const V2: V2Users = {
  roles: [
    { role: 'guest', permissions: { kv: { read: ['/*'], write: ['/*'] } } },
    { role: 'root', permissions: { kv: { read: ['/*'], write: ['/*'] } } },
    { role: 'app', permissions: { kv: { read: ['/app/*', '/one'], write: ['/app/*', '/w*'] } } },
    { role: "it's; rm", permissions: { kv: { read: ['/*'] } } },
  ],
  users: [
    { user: 'root', roles: [{ role: 'root' }] },
    { user: 'ann', roles: ['app', 'guest'] },
    { user: 'bob', roles: null },
  ],
}

test('a path becomes a key or a prefix', () => {
  expect([...usersScript(V2, '')]).toEqual([
    '# There is no role guest in v3: with authentication enabled, only users can access keys.',
    "etcdctl role add 'app'",
    "etcdctl role grant-permission --prefix=true 'app' 'readwrite' '/app/'",
    "etcdctl role grant-permission 'app' 'read' '/one'",
    "etcdctl role grant-permission --prefix=true 'app' 'write' '/w'",
    "etcdctl role add 'it'\\''s; rm'",
    "etcdctl role grant-permission --prefix=true 'it'\\''s; rm' 'read' '/'",
    "etcdctl user add 'root'",
    "etcdctl user grant-role 'root' 'root'",
    "etcdctl user add 'ann'",
    "etcdctl user grant-role 'ann' 'app'",
    "etcdctl user add 'bob'",
    '# Then: etcdctl auth enable',
  ])
})

test('permissions follow keys whose prefix is stripped', () => {
  const lines = [...usersScript(V2, '/app')].filter((line) => /role grant|is not copied/.test(line))
  expect(lines).toEqual([
    "etcdctl role grant-permission --prefix=true 'app' 'readwrite' '/'",
    '# role "app": "/one" is not copied',
    '# role "app": "/w*" is not copied',
    "etcdctl role grant-permission --prefix=true 'it'\\''s; rm' 'read' '/'",
  ])
})

test('no name can inject a command or a flag', () => {
  const role = { role: 'a\nrm x', permissions: { kv: { read: ['/b\nrm y'] } } }
  const users = [{ user: '--help', roles: ['a\nrm x'] }]
  expect([...usersScript({ roles: [role], users }, '/app')]).toEqual([
    "etcdctl role add 'a\nrm x'",
    '# role "a\\nrm x": "/b\\nrm y" is not copied',
    "etcdctl user add -- '--help'",
    "etcdctl user grant-role -- '--help' 'a\nrm x'",
    '# Then: etcdctl auth enable',
  ])
})
