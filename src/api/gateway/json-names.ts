/** Derives the field and enum names of etcd's .proto files from the codecs' field tables. */
import { invariant } from '../../base/invariant.js'
import type { Codec, Field } from '../../wire/codec.js'
import { EVENT_TYPES, PERMISSION_TYPES } from '../../wire/mvccpb.js'
import { OUTCOMES } from '../../wire/overviewpb.js'
import * as rpc from '../../wire/rpc.js'

/** A field with its JSON names. */
export interface JsonField {
  /** The property name in the decoded message. */
  readonly key: string
  /** The name in the .proto file, which responses use. */
  readonly name: string
  /** The lowerCamelCase name, which requests may use. */
  readonly jsonName: string
  readonly field: Field<unknown>
}

/** Fields that the .proto files spell as the codecs do; all others are in snake_case. */
const SPELLED_AS_HERE = new Set([
  'isLearner',
  'peerURLs',
  'clientURLs',
  'memberID',
  'targetID',
  'grantedTTL',
  'hashedPassword',
  'permType',
  'keyPermission',
  'authRevision',
])
const MESSAGES_SPELLED_AS_HERE = new Set([rpc.StatusResponse.name, rpc.DowngradeInfo.name])

const ENUM_NAMES = new Map<readonly string[], string>([
  [rpc.SORT_ORDERS, 'etcdserverpb.RangeRequest.SortOrder'],
  [rpc.SORT_TARGETS, 'etcdserverpb.RangeRequest.SortTarget'],
  [rpc.COMPARE_RESULTS, 'etcdserverpb.Compare.CompareResult'],
  [rpc.COMPARE_TARGETS, 'etcdserverpb.Compare.CompareTarget'],
  [rpc.FILTER_TYPES, 'etcdserverpb.WatchCreateRequest.FilterType'],
  [rpc.ALARM_TYPES, 'etcdserverpb.AlarmType'],
  [rpc.ALARM_ACTIONS, 'etcdserverpb.AlarmRequest.AlarmAction'],
  [rpc.DOWNGRADE_ACTIONS, 'etcdserverpb.DowngradeRequest.DowngradeAction'],
  [PERMISSION_TYPES, 'authpb.Permission.Type'],
  [EVENT_TYPES, 'mvccpb.Event.EventType'],
  [OUTCOMES, 'overviewpb.Outcome'],
])

/** The full name of the enum with these values. */
export function enumNameOf(names: readonly string[]): string {
  const name = ENUM_NAMES.get(names)
  invariant(name !== undefined, 'each enum of the API has a name', () => names.join())
  return name
}

/** The .proto name of the field or oneof that the codec calls `key`. */
export function schemaName(message: string, key: string): string {
  if (SPELLED_AS_HERE.has(key) || MESSAGES_SPELLED_AS_HERE.has(message)) return key
  return key.replace(/[a-z][A-Z](?=[a-z])/g, (pair) => `${pair[0]}_${pair[1]?.toLowerCase()}`)
}

type AnyCodec = Pick<Codec<unknown, unknown>, 'name' | 'fields'>
const known = new WeakMap<AnyCodec['fields'], readonly JsonField[]>()

/** The fields of a message in the order of their numbers. */
export function jsonFieldsOf(codec: AnyCodec): readonly JsonField[] {
  const found = known.get(codec.fields)
  if (found !== undefined) return found
  const fields = Object.entries(codec.fields)
    .map(([key, field]) => {
      const name = schemaName(codec.name, key)
      const jsonName = name.replace(/_([A-Za-z])/g, (_all, next: string) => next.toUpperCase())
      return { key, name, jsonName, field }
    })
    .sort((a, b) => a.field.number - b.field.number)
  known.set(codec.fields, fields)
  return fields
}

const byName = new WeakMap<AnyCodec['fields'], ReadonlyMap<string, JsonField>>()

/** The fields of a message by each name that a request may use. */
export function jsonFieldsByName(codec: AnyCodec): ReadonlyMap<string, JsonField> {
  const found = byName.get(codec.fields)
  if (found !== undefined) return found
  const named = jsonFieldsOf(codec).flatMap((field) => [
    [field.name, field] as const,
    [field.jsonName, field] as const,
  ])
  const fields = new Map(named)
  byName.set(codec.fields, fields)
  return fields
}
