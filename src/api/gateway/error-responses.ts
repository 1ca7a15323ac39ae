/** The gateway's error responses, with the status codes and bodies of grpc-gateway. */
import type { ServerResponse } from 'node:http'
import { errors } from '../../base/errors.js'
import { STATUS } from '../../net/grpc/status.js'
import { type HeaderList, JSON_TYPE, sendResponse } from '../../net/http1/response/send.js'
import type { GrpcStatus, RpcFailure } from '../../ports/rpc.js'

const HTTP_STATUS: Readonly<Record<GrpcStatus, readonly [number, string]>> = {
  0: [200, 'OK'],
  1: [499, ''],
  2: [500, 'Internal Server Error'],
  3: [400, 'Bad Request'],
  4: [504, 'Gateway Timeout'],
  5: [404, 'Not Found'],
  6: [409, 'Conflict'],
  7: [403, 'Forbidden'],
  8: [429, 'Too Many Requests'],
  9: [400, 'Bad Request'],
  10: [409, 'Conflict'],
  11: [400, 'Bad Request'],
  12: [501, 'Not Implemented'],
  13: [500, 'Internal Server Error'],
  14: [503, 'Service Unavailable'],
  15: [500, 'Internal Server Error'],
  16: [401, 'Unauthorized'],
}

export const httpStatusOf = (status: GrpcStatus): number => HTTP_STATUS[status][0]

/** The headers of a successful call. */
export const SUCCESS_HEADERS: HeaderList = [
  ['Content-Type', JSON_TYPE],
  ['Grpc-Metadata-Content-Type', 'application/grpc'],
].flat()

/** Responds to a call that failed before its first message. */
export function sendFailure(
  response: ServerResponse,
  headers: HeaderList,
  failure: RpcFailure,
): void {
  const more = [...headers, ...failureHeaders(failure)]
  sendResponse(response, httpStatusOf(failure.status), more, failureBody(failure))
}

/** The headers of an error response. */
export function failureHeaders({ status, message }: RpcFailure): HeaderList {
  // A TCP load balancer can choose another member only for a new connection.
  if (message === errors.DISK_FULL.message) return [...FAILED, 'Connection', 'close']
  if (status !== STATUS.UNAUTHENTICATED) return FAILED
  return [...FAILED, 'WWW-Authenticate', message.replace(/[^ -~]/g, ' ')]
}

const FAILED: HeaderList = ['Content-Type', JSON_TYPE]

/** The `error` field is for clients written for the gateway of etcd 3.5 and earlier. */
export function failureBody({ status, message }: RpcFailure): string {
  const text = quoteJson(message)
  return `{"code":${status},"message":${text},"error":${text}}`
}

/** The last line of a failed stream. The fields after `message` are for those older clients. */
export function streamFailure({ status, message }: RpcFailure): string {
  const [code, text] = HTTP_STATUS[status]
  const parts = [
    `"code":${status}`,
    `"message":${quoteJson(message)}`,
    `"grpc_code":${status}`,
    `"http_code":${code}`,
    `"http_status":"${text}"`,
  ]
  return `{"error":{${parts.join(',')}}}`
}

/** A JSON string as Go's protojson writes it. */
export const quoteJson = (text: string): string => JSON.stringify(text.toWellFormed())
