import type { CalledMethod } from '../../../../net/grpc/memory-channel.js'
import type { Codec } from '../../../../wire/codec.js'
import type { ResponseHeader } from '../../../../wire/rpc.js'
import { headerFields } from '../../output/fields.js'
import { messageOutput } from '../../output/message.js'
import type { Session } from '../../session/session.js'

interface WithHeader {
  readonly header: ResponseHeader | undefined
}

export interface Change<Request, Response> {
  readonly method: CalledMethod<Request, Response>
  readonly codec: Codec<Response, Response>
  readonly request: Request
  /** The success message, without a newline. */
  readonly done: string
}

/** Sends a user or role change to the cluster and prints the result. */
export async function makeChange<Request, Response extends WithHeader>(
  session: Session,
  { method, codec, request, done }: Change<Request, Response>,
): Promise<void> {
  const response = await session.call(method, request)
  session.print(
    messageOutput(codec, response, {
      simple: () => `${done}\n`,
      fields: (isHex: boolean) => headerFields(response.header, isHex),
    }),
  )
}
