import type { Step } from '../transcript.js'
import { plain } from './etcdctl-steps.js'

/** Invalid command lines, for comparing the error messages. */
const mistakes = plain(
  ...['', 'bogus', 'gt', 'p', 'e s', 'get --foo', 'get -x', 'put a --lease', 'get a -w'],
  ...['get a --limit x', 'get a --prefix=x', 'lease grant -1', '--dial-timeout x get a'],
  ...['--command-timeout=1 get a', 'member', 'member bogus', 'help bogus', 'help get x'],
  ...['get a -w=json=x', '-wxml get a', 'get a --hex=maybe', '--endpoints= get a', 'get --='],
  ...['get ---x', 'role --foo', '--cert x get a', '--cert= get a', '--cacert /nosuch get a'],
  ...['user add', 'user add a b', 'user add :p', 'user get', 'user delete', 'user passwd'],
  ...['user list x', 'user grant-role a', 'user revoke-role a', 'role add', 'role get'],
  ...['role list x', 'role delete', 'role grant-permission r read', 'role revoke-permission r'],
  ...['role grant-permission r bogus k', 'role grant-permission r read k l --prefix'],
  ...['role grant-permission r read k l --from-key', 'role grant-permission r read k --prefix'],
  ...[
    'auth enable x',
    'auth disable x',
    'auth status x',
    'lock',
    'elect',
    'elect a',
    'elect a b c',
  ],
  ...['elect a b -l', 'make-mirror', 'make-mirror a b', 'snapshot save', 'snapshot save a b'],
  ...['move-leader a b', 'alarm disarm x', 'check perf --load x', 'check datascale --load x'],
  ...['txn x', 'get a --count-only', 'get a --count-only --keys-only', 'get a --consistency z'],
)

const counts = plain(
  ...['put n/1 1', 'put n/2 2', 'get --prefix n/ --count-only -w fields', 'get n/1 --hex -w json'],
  ...[
    'get --prefix n/ --print-value-only',
    'get --prefix n/ --keys-only -w fields',
    'put -- --k --v',
  ],
  ...[
    'get -- --k',
    'del -- --k',
    'del n/1 n/3',
    'del n/1 n/3 --range',
    'put q é',
    'get q -w fields',
  ],
  ...['put q $A', 'get q --hex', 'g q', 'pu q r', 'compac 1', 'lea gr x', 'ver'],
  ...['get q --rev=-5', 'get q --limit=-1', 'get q --order DESC', 'get q --order descend'],
  ...['get --prefix --sort-by=mod q', 'get --prefix --sort-by=modify q', 'put q x --lease=0'],
)

/** Numbers that no cluster reaches, and ids with all their digits. */
const extremes = plain(
  ...['compaction 9223372036854775807', 'compaction 9223372036854775808', 'compaction -- -1'],
  ...['get q --rev 9223372036854775807', 'get q --limit 9223372036854775807'],
  ...['lease grant 9223372036854775807', 'lease revoke 7fffffffffffffff'],
  ...['lease revoke ffffffffffffffff', 'member remove ffffffffffffffff', 'put q x --lease=-1'],
  ...['move-leader ffffffffffffffff', 'endpoint hashkv --rev 9223372036854775807'],
)

const conditions: readonly Step[] = [
  ...['mod("q") > "0"', 'mod("q")>"0"', 'mod(q) > "0"', 'mod "q"', 'x("q") = "1"'],
  ...[
    'ver("q") = "x"',
    'val("q") = `x`',
    'value("q") != "\\x78"',
    'c("q") < "99"',
    'create("q") = "1"',
  ],
  ...['version("q") > "-1"', 'm("q") = "99999999999999999999"'],
].map((line) => ({ line: 'txn', stdin: `${line}\n\nget q\n\nput z z\n\n` }))

const requests: readonly Step[] = [
  ...[
    'put',
    'foo bar',
    'put "a b" "c d"',
    "put 'a b' 'e f'",
    'get "a b"',
    'get --prefix a -x',
    'del a b c',
  ],
  ...[
    'put a b c',
    'get a --keys-only',
    'del "a b" --prev-kv',
    'get a\tb',
    'put "open x',
    'get "\\q" a',
  ],
].map((line) => ({ line: 'txn', stdin: `\n${line}\n\n\n` }))

const protobufs = plain(
  ...['lease list -w protobuf', 'alarm list -w protobuf', 'member list --hex -w json'],
  ...['role list -w fields', 'role list -w protobuf', 'user list -w fields', 'user list -w table'],
  ...['auth status', 'auth status -w json', 'auth status -w fields', 'auth status -w protobuf'],
  ...['endpoint status -w protobuf', 'endpoint hashkv -w protobuf'],
  ...['endpoint health -w fields', 'endpoint health -w protobuf', 'member list -w protobuf'],
)

const users: readonly Step[] = [
  ...plain('user add root:pw', 'user add ann:pw', 'user add ann:pw', 'user add bob --no-password'),
  { line: 'user add eve --interactive=false', stdin: 'secret\n' },
  { line: 'user add kim', stdin: 'one\none\n' },
  { line: 'user add tim', stdin: 'one\ntwo\n' },
  { line: 'user add tom', stdin: '\n' },
  { line: 'user passwd ann', stdin: 'new\nnew\n' },
  { line: 'user passwd ann --interactive=false', stdin: 'pw\n' },
  ...plain(
    'user add ida --new-user-password x',
    'user add jon:pw -w json',
    'user add joe:pw -w fields',
  ),
  ...plain('user list', 'user list -w json', 'role add r', 'role add r', 'role add s -w fields'),
  ...plain('role grant-permission r read k', 'role grant-permission r write p --prefix'),
  ...plain('role grant-permission r readwrite a c', 'role grant-permission r READ z --from-key'),
  ...plain("role grant-permission s readwrite '' --prefix", 'role grant-permission x read k'),
  ...plain('role get r', 'role get s', 'role get r -w json', 'role get r -w fields', 'role get x'),
  ...plain('role get r -w protobuf', 'role get r -w table', 'role list', 'role list -w json'),
  ...plain(
    'user grant-role ann r',
    'user grant-role ann r',
    'user grant-role ann x',
    'user get ann',
  ),
  ...plain('user get ann --detail', 'user get ann -w json', 'user get ann -w fields', 'user get x'),
  ...plain(
    'role revoke-permission r k',
    'role revoke-permission r a c',
    'role revoke-permission r k',
  ),
  ...plain('role revoke-permission r z --from-key', 'role get r', 'user revoke-role ann x'),
  ...plain(
    'auth enable',
    'auth status',
    'get k',
    '--user root:pw auth status',
    '--user root:no get k',
  ),
  ...plain('--user root:pw get k', '--user root --password pw get k', '--user ann:pw put p1 x'),
  ...plain(
    '--user ann:pw put q x',
    '--user ann:pw get p1',
    '--user x:y get k',
    '--user ann:pw user list',
  ),
  ...plain('--user ann:pw endpoint health', 'endpoint health', '--user ann:pw member list'),
  { line: '--user root get k', stdin: 'pw\n' },
  ...plain('--user root:pw user revoke-role ann r', '--user root:pw user delete bob'),
  ...plain('--user root:pw role delete r', '--user root:pw auth disable', 'auth disable', 'get p1'),
  ...plain('user delete ann -w json', 'user delete ann', 'role delete s', 'role delete s'),
]

/** Syntax and output that were added after 3.4. */
const later: readonly Step[] = [
  ...plain('put h 1', 'get h --hex -w fields', 'put h 2 --prev-kv --hex -w fields'),
  ...plain('member list --hex -w json', 'member list --hex -w fields', 'options', 'optio'),
  ...plain('get h --min-create-rev 5 --max-create-rev 4', 'get h --min-mod-rev 5 --max-mod-rev 4'),
  ...plain("get '' --prefix --min-mod-rev 3 --keys-only", 'get h --stream', 'role get root'),
  ...plain('downgrade enable', 'downgrade enable 1 2', 'downgrade enable x', 'downgrade cancel'),
  ...plain('downgrade validate 3.1', "downgrade validate ''"),
  ...plain('member list --consistency s', 'alarm list --hex'),
  ...plain('endpoint hashkv -w fields', 'endpoint hashkv --hex -w fields'),
  ...plain('lease list --hex -w fields', 'make-mirror a --dest-prefix x --no-dest-prefix'),
  { line: 'lease grant 100 --hex -w fields', capture: ['L9', /"ID" : (\w+)/] },
  ...plain('lease timetolive $L9 --hex -w fields', 'lease keep-alive --once $L9 --hex -w fields'),
  // Adds an unreachable endpoint to the one that every step gets.
  ...['endpoint health', 'endpoint health -w json', 'endpoint hashkv -w table', 'defrag'].map(
    (command) => ({
      line: `--endpoints 127.0.0.1:1 --command-timeout 2s ${command}`,
      mask: [[/took [\d.]+s/, 'took <took>']] as const,
    }),
  ),
  ...plain('lock l echo hi', "lock l sh -c 'exit 7'", 'lock l nosuchprogram', 'lock l /no/program'),
  {
    line: 'watch -i -w json',
    stdin: 'watch h\nprogress\n',
    // Both programs exit at the end of the input, so the progress response may or may not be printed.
    mask: [[/^(?:progress notify: \d+|\{"Header":.*)\n/gm, '']],
  },
  ...['', 'alarm', 'auth', 'check', 'check perf', 'check datascale', 'compaction', 'defrag', 'del']
    .concat(['downgrade', 'downgrade enable', 'elect', 'endpoint', 'endpoint status', 'get'])
    .concat(['lease', 'lease grant', 'lease keep-alive', 'lock', 'make-mirror', 'member'])
    .concat(['member add', 'member list', 'move-leader', 'put', 'role', 'role grant-permission'])
    .concat(['snapshot', 'snapshot save', 'txn', 'user', 'user add', 'watch'])
    .map((command) => ({ line: `${command} --help`.trim() })),
]

/** Commands that only etcdutl has since 3.6. */
export const movedSteps: readonly Step[] = plain(
  ...['snapshot status', 'snapshot status nosuch', 'snapshot restore'],
)

/** Further steps for 3.5 and later; each depends on the earlier ones. */
export const laterParts: readonly (readonly [string, readonly Step[]])[] = [
  ['mistakes', mistakes],
  ['counts', counts],
  ['extremes', extremes],
  ['conditions', conditions],
  ['requests', requests],
  ['protobufs', protobufs],
  ['users and roles', users],
  ['later', later],
]
