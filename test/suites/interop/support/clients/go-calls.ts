import { spawn } from 'node:child_process'
import { EventEmitter, on } from 'node:events'
import { createInterface } from 'node:readline'
import type { CalledMethod, ClientStream } from '../../../../../src/net/grpc/client-channel.js'

/** Starts a call of any kind as a stream. Nothing is retried or resumed. */
export type OpenCall = <Request, Response>(
  method: CalledMethod<Request, Response>,
) => Omit<ClientStream<Request, Response>, 'cancel'>

/** Makes calls over the connections of etcd's Go client, which runs in a child process. */
export class GoCalls {
  readonly #child
  readonly #lines = new EventEmitter().setMaxListeners(0)
  #count = 0

  constructor(url: string) {
    this.#child = spawn('go-client', ['-for=10m', url, 'calls'], {
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    createInterface(this.#child.stdout).on('line', (line) => {
      const [id = '', kind, ...rest] = line.split(' ')
      this.#lines.emit(id, kind, rest.join(' '))
    })
  }

  /** A new client with connections of its own. */
  connect(urls: readonly string[]): OpenCall {
    const client = this.#count++
    return ({ path, request, response }) => {
      const id = String(this.#count++)
      const lines = on(this.#lines, id)
      const write = async (text: string): Promise<void> => {
        this.#child.stdin.write(`${client} ${urls.join(',')} ${id} ${path} ${text}\n`)
      }
      async function* responses() {
        for await (const [kind, text] of lines) {
          if (kind === 'error') throw new Error(text)
          yield response.decode(Buffer.from(text, 'hex'))
        }
      }
      return {
        send: (message) => write(Buffer.from(request.encode(message)).toString('hex')),
        end: () => write('end'),
        responses: responses(),
      }
    }
  }

  close(): void {
    this.#child.kill()
  }
}
