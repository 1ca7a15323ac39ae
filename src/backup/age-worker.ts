/** The worker thread that encrypts and decrypts backup files. See `AgeThread` for the protocol. */
import { once } from 'node:events'
import { parentPort } from 'node:worker_threads'
import { Decrypter, Encrypter } from 'age-encryption'
import { isError } from '../base/any-realm.js'
import type { AgeJob, AgeReply } from './age-thread.js'

type Bytes = ReadableStream<Uint8Array>

function transformed({ operation, keys }: AgeJob, input: Bytes): Promise<Bytes> {
  if (operation === 'encrypt') {
    const encrypter = new Encrypter()
    for (const key of keys) encrypter.addRecipient(key)
    return encrypter.encrypt(input)
  }
  const decrypter = new Decrypter()
  for (const key of keys) decrypter.addIdentity(key)
  return decrypter.decrypt(input)
}

async function run(job: AgeJob): Promise<void> {
  const { port } = job
  const output: Uint8Array[] = []
  const reply = (next: AgeReply['next']): void =>
    port.postMessage({ output: output.splice(0), next } satisfies AgeReply)
  const input: Bytes = new ReadableStream(
    {
      pull: async (controller) => {
        reply('input')
        const [chunk] = (await once(port, 'message')) as [Uint8Array | null]
        if (chunk === null) controller.close()
        else controller.enqueue(chunk)
      },
    },
    { highWaterMark: 0 },
  )
  try {
    for await (const chunk of await transformed(job, input)) output.push(chunk)
    reply('end')
  } catch (error) {
    reply({ error: isError(error) ? error.message : String(error) })
  }
}

parentPort?.on('message', (job: AgeJob) => void run(job))
