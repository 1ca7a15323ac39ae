import { type AddressInfo, connect, createServer } from 'node:net'
import { onTestFinished } from 'vitest'

/**
 * A TCP relay to a member. The first request that contains `marker` is delivered; its connection
 * is then closed as soon as `isApplied` resolves to true, and the response is dropped.
 */
export async function relayLosingResponse(
  memberUrl: string,
  marker: string | Uint8Array,
  isApplied: () => Promise<boolean>,
): Promise<string> {
  const { hostname, port } = new URL(memberUrl)
  let hasLost = false
  const server = createServer((client) => {
    const member = connect(Number(port), hostname)
    const close = () => {
      client.destroy()
      member.destroy()
    }
    onTestFinished(close)
    for (const socket of [client, member]) socket.on('error', close).on('close', close)
    member.pipe(client)
    client.on('data', async (bytes) => {
      member.write(bytes)
      if (hasLost || !bytes.includes(Buffer.from(marker))) return
      hasLost = true
      member.unpipe(client)
      while (!(await isApplied())) await new Promise((resolve) => setTimeout(resolve, 5))
      close()
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
