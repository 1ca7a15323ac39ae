/** Response helpers for endpoints that are fastify routes. */
import type { FastifyReply } from 'fastify'
import { REDIRECT_STATUS, type Redirect } from './redirect.js'
import { TEXT_TYPE } from './send.js'

/** A text as Go's http.Error sends it. */
export const sendText = (reply: FastifyReply, status: number, text: string): FastifyReply =>
  reply.code(status).header('X-Content-Type-Options', 'nosniff').type(TEXT_TYPE).send(text)

/** 405 with the allowed methods. */
export const sendNotAllowed = (reply: FastifyReply, allow: string): FastifyReply =>
  sendText(reply.header('Allow', allow), 405, 'Method Not Allowed\n')

export function sendRedirect(
  reply: FastifyReply,
  { location, contentType, page }: Redirect,
): FastifyReply {
  reply.code(REDIRECT_STATUS).header('Location', location)
  // fastify would add a Content-Type to an empty string.
  return contentType === undefined ? reply.send() : reply.type(contentType).send(page)
}
