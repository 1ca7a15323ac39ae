import { quoteGo } from '../../../base/format/go-json.js'
import type { OutputBuffer } from '../../../cli/output-buffer.js'
import { fieldLine, type Printable } from '../../../cli/printable.js'
import { Event } from '../../../wire/mvccpb.js'
import { ResponseHeader, WatchResponse } from '../../../wire/rpc.js'
import { headerFields, type KeyValueForm, writeKeyValue, writeKeyValueFields } from './fields.js'
import { writeJsonList, writeStructJson } from './go-struct-json.js'
import { writeProtobuf } from './message.js'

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

function writeEvents(out: OutputBuffer, events: readonly Event[], form: EventForm): void {
  const time = form.arrivedAt === undefined ? '' : `${form.arrivedAt.toISOString()} `
  for (const { type, kv, prevKv } of events) {
    out.text(`${time}${type}\n`)
    if (prevKv !== undefined) writeKeyValue(out, prevKv, form)
    if (kv !== undefined) writeKeyValue(out, kv, form)
  }
}

function writeFields(out: OutputBuffer, { header, events }: WatchResponse, isHex: boolean): void {
  out.text(headerFields(header, isHex))
  for (const { type, kv, prevKv } of events) {
    out.text(fieldLine('Type', type))
    if (prevKv !== undefined) writeKeyValueFields(out, prevKv, isHex, 'Prev')
    if (kv !== undefined) writeKeyValueFields(out, kv, isHex)
  }
}

function writeJson(out: OutputBuffer, response: WatchResponse): void {
  const { header, events, compactRevision, canceled, created, cancelReason } = response
  out.text('{"Header":')
  writeStructJson(out, ResponseHeader, header ?? {})
  out.text(',"Events":')
  if (canceled) out.text('null')
  else writeJsonList(out, events, (event) => writeStructJson(out, Event, event))
  out.text(
    `,"CompactRevision":${compactRevision},"Canceled":${canceled},"Created":${created}` +
      `,"CancelReason":${quoteGo(cancelReason)}}\n`,
  )
}

export const watchOutput = (response: WatchResponse, form: EventForm): Printable => ({
  simple: () => (out) => writeEvents(out, response.events, form),
  fields: (isHex) => (out) => writeFields(out, response, isHex),
  json: () => (out) => writeJson(out, response),
  protobuf: () => (out) => {
    const { header, events, compactRevision, canceled, created } = response
    writeProtobuf(out, WatchResponse, { header, events, compactRevision, canceled, created })
  },
})
