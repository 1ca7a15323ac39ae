import { quoteGo } from '../../../base/format/go-json.js'
import { fieldLine, type Printable } from '../../../cli/printable.js'
import { Event } from '../../../wire/mvccpb.js'
import { ResponseHeader, WatchResponse } from '../../../wire/rpc.js'
import { headerFields, type KeyValueForm, keyValueFields, keyValueText } from './fields.js'
import { structJson } from './go-struct-json.js'

/** Whether the response is a progress notification. */
export const isProgress = ({
  events,
  canceled,
  created,
  compactRevision,
}: WatchResponse): boolean => events.length === 0 && !canceled && !created && compactRevision === 0

interface EventForm extends KeyValueForm {
  /** Shown before each event. */
  readonly arrivedAt?: Date | undefined
}

function eventText({ type, kv, prevKv }: Event, form: EventForm): string {
  const [before, after] = [prevKv, kv].map((one) => (one ? keyValueText(one, form) : ''))
  const time = form.arrivedAt === undefined ? '' : `${form.arrivedAt.toISOString()} `
  return `${time}${type}\n${before}${after}`
}

const eventFields = ({ type, kv, prevKv }: Event, isHex: boolean): string =>
  fieldLine('Type', type) +
  (prevKv === undefined ? '' : keyValueFields(prevKv, isHex, 'Prev')) +
  (kv === undefined ? '' : keyValueFields(kv, isHex))

function json(response: WatchResponse): string {
  const { header, events, compactRevision, canceled, created, cancelReason } = response
  const items = events.map((event) => structJson(Event, event)).join(',')
  const members = [
    `"Header":${structJson(ResponseHeader, header ?? {})}`,
    `"Events":${canceled ? 'null' : `[${items}]`}`,
    `"CompactRevision":${compactRevision}`,
    `"Canceled":${canceled}`,
    `"Created":${created}`,
    `"CancelReason":${quoteGo(cancelReason)}`,
  ]
  return `{${members.join(',')}}\n`
}

export const watchOutput = (response: WatchResponse, form: EventForm): Printable => ({
  simple: () => response.events.map((event) => eventText(event, form)).join(''),
  fields: (isHex) =>
    headerFields(response.header, isHex) +
    response.events.map((event) => eventFields(event, isHex)).join(''),
  json: () => json(response),
  protobuf: () => {
    const { header, events, compactRevision, canceled, created } = response
    return WatchResponse.encode({ header, events, compactRevision, canceled, created })
  },
})
