/** Generates docs/reference/grpc-api.md from proto/, its comments and the JSON gateway's routes. */
import { join } from 'node:path'
import protobuf from 'protobufjs'
import { METHOD_OF_PATH } from '../../src/api/gateway/paths.js'
import { cell, generatedNotice, paragraphs, table } from './markdown.js'

const FILES = [
  'etcd/api/etcdserverpb/rpc.proto',
  'etcd/server/v3lockpb/v3lock.proto',
  'etcd/server/v3electionpb/v3election.proto',
  'etcd/server/overviewpb/overview.proto',
  'etcd/server/capturepb/capture.proto',
]

/** The comments have no links, because they also appear in generated clients. */
const LINKED_TERMS: Readonly<Record<string, string>> = {
  'key range': '#key-ranges',
  'request metadata': '#request-metadata',
  'backend size': '../operate/maintenance.md#backend-size',
  'storage version': 'etcdutl.md#storage-version',
}

const INTRODUCTION = `This page lists the services, methods and messages of the v3 API, which members serve over gRPC on their client URLs. The API is that of etcd 3.7, with two additional services: \`Overview\` and \`Capture\`.

The \`.proto\` files are in the \`proto/\` directory of the package, with the descriptions of this page as comments. Most methods are also available over HTTP through the [JSON gateway](json-gateway.md). See [Data model](../concepts/data-model.md) for revisions, leases and watches, and [Errors](errors.md) for status codes.

## Go packages

The \`go_package\` options name the Go modules of etcd and gRPC, which already contain the code for their services. To generate the two additional services, set \`PROTO\` to the path of \`proto/\`, and run this command in the directory of your module:

\`\`\`sh example
protoc -I "$PROTO" --go_out=. --go-grpc_out=. \\
  etcd/server/overviewpb/overview.proto etcd/server/capturepb/capture.proto
\`\`\`

In the module \`example.com/app\`, import them as \`example.com/app/etcd-server/overviewpb\` and \`example.com/app/etcd-server/capturepb\`.

## Key ranges

Keys and values are arbitrary bytes. Requests select keys with the fields \`key\` and \`range_end\`:

| To select | \`key\` | \`range_end\` |
| --- | --- | --- |
| One key | the key | empty |
| A range | the first key | the end of the range, which is excluded |
| A prefix | the prefix, such as \`app/\` | the prefix with its last byte incremented: \`app0\` |
| All keys from one key on | the first key | one zero byte |
| All keys | one zero byte | one zero byte |

## Request metadata

| Name | Purpose |
| --- | --- |
| \`token\` or \`authorization\` | The token that [Auth.Authenticate](#authauthenticate) returned. Required when [authentication](../operate/authentication.md) is enabled, unless a client certificate identifies the user. |
| \`hasleader\` | With the value \`true\`, the call fails with \`etcdserver: no leader\` if the member has no leader. Set it on watches to detect a partitioned member. |

## Health checks and reflection

Members also serve the standard gRPC health service (\`grpc.health.v1.Health\`) and server reflection (\`v1\` and \`v1alpha\`). With reflection, tools such as \`grpcurl\` need no \`.proto\` files:

\`\`\`sh example
grpcurl -plaintext -d '{"key": "Z3JlZXRpbmc="}' localhost:2379 etcdserverpb.KV/Range
\`\`\``

type Definition = protobuf.Type | protobuf.Enum

function loadServices(): readonly protobuf.Service[] {
  const root = new protobuf.Root()
  root.resolvePath = (_origin, target) => join(import.meta.dirname, '../../proto', target)
  root.loadSync(FILES, { keepCase: true, alternateCommentMode: true }).resolveAll()
  return root.nestedArray
    .flatMap((space) => (space instanceof protobuf.Namespace ? space.nestedArray : []))
    .filter((nested) => nested instanceof protobuf.Service)
}

/** The name without its package, such as `RangeRequest.SortOrder`. */
const shortName = ({ fullName }: protobuf.ReflectionObject): string =>
  fullName.split('.').slice(2).join('.')

const link = (object: protobuf.ReflectionObject): string =>
  `[${shortName(object)}](#${shortName(object).toLowerCase().replaceAll('.', '')})`

const oneLine = (comment: string | null | undefined): string =>
  (comment ?? '').replaceAll('\n', ' ')

const optionalDescription = ({ comment }: protobuf.ReflectionObject): string =>
  Object.entries(LINKED_TERMS).reduce(
    (text, [term, target]) => text.replace(term, `[${term}](${target})`),
    oneLine(comment),
  )

/** Throws if a service, method or field has no comment, so that new ones get one. */
function description(object: protobuf.ReflectionObject): string {
  const text = optionalDescription(object)
  if (text === '') throw new Error(`add a comment to ${shortName(object)} in proto/`)
  return text
}

function messagesOf(method: protobuf.Method): readonly [protobuf.Type, protobuf.Type] {
  const { resolvedRequestType: request, resolvedResponseType: response } = method
  if (request === null || response === null) throw new Error(`${method.name} is not resolved`)
  return [request, response]
}

function methodSection(service: protobuf.Service, method: protobuf.Method): string {
  const path = `/${service.fullName.slice(1)}/${method.name}`
  const routes = [...METHOD_OF_PATH]
    .filter(([, target]) => target === path)
    .map(([route]) => `\`POST /v3/${route}\``)
  const [request, response] = messagesOf(method)
  const facts = [
    `- Request: ${method.requestStream === true ? 'stream of ' : ''}${link(request)}`,
    `- Response: ${method.responseStream === true ? 'stream of ' : ''}${link(response)}`,
    `- gRPC path: \`${path}\``,
    `- JSON gateway: ${routes.join(' or ') || 'not available'}`,
  ]
  return paragraphs([`### ${shortName(method)}`, description(method), facts.join('\n')])
}

const serviceSection = (service: protobuf.Service): string =>
  paragraphs([
    `## ${service.name} service`,
    description(service),
    ...service.methodsArray.map((method) => methodSection(service, method)),
  ])

/** The messages and enums that the methods use, directly or through fields, sorted by name. */
function definitionsOf(services: readonly protobuf.Service[]): readonly Definition[] {
  const found = new Set<Definition>(services.flatMap((one) => one.methodsArray.flatMap(messagesOf)))
  // Iteration over a Set also visits the elements that the loop adds.
  for (const definition of found) {
    const fields = definition instanceof protobuf.Type ? definition.fieldsArray : []
    for (const { resolvedType } of fields) if (resolvedType !== null) found.add(resolvedType)
  }
  return [...found].toSorted((left, right) => (shortName(left) < shortName(right) ? -1 : 1))
}

function fieldRow(field: protobuf.Field): readonly string[] {
  const type = field.resolvedType === null ? field.type : link(field.resolvedType)
  const oneof = field.partOf === null ? '' : ` (oneof \`${field.partOf.name}\`)`
  const label = `${field.repeated ? 'repeated ' : ''}${type}${oneof}`
  return [`\`${field.name}\``, String(field.id), label, cell(description(field))]
}

function messageSection(message: protobuf.Type): string {
  const rows = message.fieldsArray.map(fieldRow)
  const fields =
    rows.length === 0 ? 'No fields.' : table(['Field', 'Number', 'Type', 'Description'], rows)
  return paragraphs([`### ${shortName(message)}`, optionalDescription(message), fields])
}

function enumSection(definition: protobuf.Enum): string {
  const values = Object.entries(definition.values).map(([name, number]) => {
    const comment = oneLine(definition.comments[name])
    return `- \`${name}\` = ${number}${comment === '' ? '' : `: ${comment}`}`
  })
  const heading = `### ${shortName(definition)}`
  return paragraphs([heading, optionalDescription(definition), values.join('\n')])
}

/** The whole page. */
export function grpcPage(): string {
  const services = loadServices()
  const definitions = definitionsOf(services)
  const index = services.map((service) => [
    `[${service.name}](#${service.name.toLowerCase()}-service)`,
    cell(description(service)),
  ])
  return `${paragraphs([
    '# gRPC API',
    generatedNotice('grpc-docs.ts', 'test/docs/generated.test.ts'),
    INTRODUCTION,
    '## Services',
    table(['Service', 'Purpose'], index),
    ...services.map(serviceSection),
    '## Messages',
    ...definitions.filter((one) => one instanceof protobuf.Type).map(messageSection),
    '## Enums',
    ...definitions.filter((one) => one instanceof protobuf.Enum).map(enumSection),
  ])}\n`
}
