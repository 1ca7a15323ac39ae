/** Generates docs/reference/errors.md from the error catalogues. */
import { type ErrorCode, type ErrorDefinition, errors } from '../../src/base/errors.js'
import { GRPC_CODES } from '../../src/base/net/grpc-codes.js'
import { v2AuthErrors } from '../../src/base/v2/auth-errors.js'
import { v2Errors } from '../../src/base/v2/errors.js'
import { generatedNotice, paragraphs, table } from './markdown.js'

const INTRODUCTION = `This page lists the errors with a fixed message that the v3 and v2 APIs return to clients, with their status codes.

It is not a list of every message that you can encounter. It omits:

- Startup, configuration, WAL and backend errors, which appear in the server log. See [Troubleshooting](../operate/troubleshooting.md).
- Rejections with their own message when a memory or size limit is reached. See [Limits](limits.md).
- Errors of the gRPC transport and of the [JSON gateway](json-gateway.md), such as an oversized message or invalid JSON.
- Messages specific to one method or endpoint: the cancel reasons of watches, and errors of \`RangeStream\`, the Lock and Election services, and \`/v2/members\`.`

const V3 = `A client receives the message and the gRPC status. The messages in this table are identical to etcd's, because client libraries match on them. The name is not sent, but the [Node.js client](../develop/client.md#errors-and-retries) provides it as \`error.code\`. etcd's Go client gets [another status](compatibility.md#statuses-and-retries) in some cases, so that it retries.

"Transient" means that the same request may succeed later. It does not mean that the request had no effect: a write that timed out may still be applied. See [Guarantees](../concepts/guarantees.md) before you retry writes.`

/** The errors that etcd does not have, each with its cause. */
const NOT_IN_ETCD: Readonly<Partial<Record<ErrorCode, string>>> = {
  V2_ROOT_NEEDED:
    'Only v2 authentication is enabled, and the call [needs a v2 user with the root role](../operate/authentication.md#v2-api-authentication).',
  TOO_MANY_COMPARED_KEYS:
    'The range comparisons of a write transaction cover [too many keys](limits.md#request-and-storage-limits). Nothing was changed.',
  KEPT_VALUES_TOO_LARGE:
    'The puts of a transaction would write [too many stored values](limits.md#request-and-storage-limits) again. Nothing was changed.',
  TENANT_LIMIT:
    'A [tenant](../operate/tenants.md) has reached a limit. The actual message names both: `etcdserver: tenant NAME has reached its limit of …`.',
  DISK_FULL:
    'The member is a follower whose [disk stays full](../operate/member-health.md#clients-of-a-full-follower). Retry on another member.',
  DOWNGRADE_UNKNOWN_TO_MEMBER:
    "The downgrade request would crash a member that runs etcd 3.4 or older, or a member's version could not be determined.",
  INTERNAL: 'The backend, the disk or a peer failed in a way for which etcd has no message.',
}

const V2 = `Errors of \`/v2/keys\` have a JSON body with the fields \`errorCode\` and \`message\`; see [v2 API](v2-api.md#errors). The codes and messages are etcd's. Some codes date from early etcd versions and are no longer sent.`

const V2_AUTH = `Errors of \`/v2/auth\` have a JSON body with the field \`message\`. In the table, \`%s\` stands for a user name, role name or key pattern.`

const code = (text: string): string => `\`${text}\``

const statusOf = ({ grpc }: ErrorDefinition): string => `${GRPC_CODES[grpc]} (${grpc})`

/** The whole page. */
export function errorsPage(): string {
  const all = Object.entries(errors) as readonly [ErrorCode, ErrorDefinition][]
  const shared = all
    .filter(([name]) => NOT_IN_ETCD[name] === undefined)
    .map(([name, error]) => [
      code(error.message),
      statusOf(error),
      error.retryable ? 'yes' : 'no',
      code(name),
    ])
  const own = all.flatMap(([name, error]) => {
    const cause = NOT_IN_ETCD[name]
    return cause === undefined ? [] : [[code(error.message), statusOf(error), code(name), cause]]
  })
  const v2 = Object.entries(v2Errors).map(([number, { message, httpStatus }]) => [
    number,
    String(httpStatus),
    code(message),
  ])
  const v2Auth = Object.entries(v2AuthErrors).map(([name, { message, httpStatus }]) => [
    code(message),
    String(httpStatus),
    code(name),
  ])
  return `${paragraphs([
    '# Errors',
    generatedNotice('errors-docs.ts', 'test/base/errors.test.ts'),
    INTRODUCTION,
    '## v3 API errors',
    V3,
    table(['Message', 'gRPC status', 'Transient', 'Name'], shared),
    '## v3 API errors that etcd does not have',
    table(['Message', 'gRPC status', 'Name', 'Cause'], own),
    '## v2 API errors',
    V2,
    table(['`errorCode`', 'HTTP status', 'Message'], v2),
    '## v2 authentication errors',
    V2_AUTH,
    table(['Message', 'HTTP status', 'Name'], v2Auth),
  ])}\n`
}
