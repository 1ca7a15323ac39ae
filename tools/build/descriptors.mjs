/**
 * Converts the schemas in proto/ to FileDescriptorProto messages for gRPC server reflection, which
 * tools such as grpcurl use. The build stores them with the bundle, so that the server does not
 * parse schemas.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import protobuf from 'protobufjs'
import descriptor from 'protobufjs/ext/descriptor.js'

/** The schemas of the public services. The other files describe internal formats. */
const PUBLIC = /^(?:etcd|grpc)[/\\].*\.proto$/

/** `map_field` has the entry type `MapFieldEntry`. */
const mapEntryName = (field) =>
  `${field.replace(/(?:^|_)(.)/g, (_, letter) => letter.toUpperCase())}Entry`

/**
 * protobufjs keeps relative type names and has its own names for map entries. Clients expect fully
 * qualified, standard names.
 */
function nameTypes(message, type) {
  for (const field of message.field) {
    const { map, resolvedType } = type.fields[field.name]
    // Without a JSON name, tools print the field name of the schema, as etcd's JSON does:
    // `cluster_id`.
    delete field.jsonName
    if (map === true) {
      const entry = message.nestedType.find(({ name }) => name === field.typeName)
      entry.name = mapEntryName(field.name)
      if (resolvedType !== null) entry.field[1].typeName = resolvedType.fullName
      field.typeName = `${type.fullName}.${entry.name}`
    } else if (resolvedType !== null) field.typeName = resolvedType.fullName
  }
  for (const nested of message.nestedType) {
    const inner = type.get(nested.name)
    if (inner !== null) nameTypes(nested, inner)
  }
}

/** The fully qualified names of an object and of everything nested in it. */
function* namesIn(object) {
  yield object.fullName.slice(1)
  const { fieldsArray = [], methodsArray = [], nestedArray = [] } = object
  for (const inner of [...fieldsArray, ...methodsArray]) yield inner.fullName.slice(1)
  for (const inner of nestedArray) yield* namesIn(inner)
}

/**
 * Returns the entries of two maps: the descriptor (in base64) and dependencies by file name, and
 * the file name by symbol.
 */
export function describeServices(directory) {
  const root = new protobuf.Root()
  root.resolvePath = (_origin, path) => join(directory, path)
  const sources = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((path) =>
    PUBLIC.test(path),
  )
  root.loadSync(sources.sort(), { keepCase: true }).resolveAll()
  const described = root.toDescriptor('proto3').file
  const fileOfSymbol = new Map()
  for (const file of described) {
    const { messageType = [], enumType = [], service = [] } = file
    for (const { name } of [...messageType, ...enumType, ...service]) {
      const object = root.lookup(`${file.package}.${name}`)
      for (const symbol of namesIn(object)) fileOfSymbol.set(symbol, file.name)
    }
  }
  const files = described.map((file) => {
    for (const message of file.messageType ?? [])
      nameTypes(message, root.lookupType(`${file.package}.${message.name}`))
    const names = JSON.stringify(file).matchAll(/"(?:typeName|inputType|outputType)":"\.([^"]+)"/g)
    const needed = new Set(Array.from(names, ([, name]) => fileOfSymbol.get(name)))
    needed.delete(file.name)
    needed.delete(undefined)
    file.dependency = [...needed].sort()
    const bytes = descriptor.FileDescriptorProto.encode(file).finish()
    const { name, dependency: dependencies } = file
    return [name, { base64: Buffer.from(bytes).toString('base64'), dependencies }]
  })
  return { files, fileOfSymbol: [...fileOfSymbol] }
}
