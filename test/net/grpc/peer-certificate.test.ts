// Goal: a handler gets the same client name that Go would read from the certificate. Method: a TLS
// call with a certificate that has two common names.
import { credentials } from '@grpc/grpc-js'
import { expect, test } from 'vitest'
import { issue } from '../../platform/tls/issuer.js'
import { echoClient, echoDefinition, startEchoServer } from './echo-service.js'

test('the last of several common names identifies the client', async () => {
  const root = await issue('root', { authority: true })
  const own = await issue('server', { names: [{ type: 'dns', value: 'localhost' }] }, root)
  const shown = await issue('client', { commonName: 'eve, CN=ann' }, root)
  const server = await startEchoServer({}, { cert: own.cert, key: own.key, ca: root.cert })
  const pem = [root.cert, shown.key, shown.cert].map((text) => Buffer.from(text))
  // Node.js 26 rejects an IP address as the server name, which grpc-js would send.
  const options = { 'grpc.ssl_target_name_override': 'localhost' }
  const client = echoClient(server.port, options, credentials.createSsl(pem[0], pem[1], pem[2]))
  const method = echoDefinition.Unary
  if (method === undefined) throw new Error('there is such a method')
  const { path, requestSerialize, responseDeserialize } = method
  await new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, {}, (error, value) =>
      error ? reject(error) : resolve(value),
    )
  })
  const known = server.state.lastCall?.peerCertificate
  client.close()
  await server.close()
  expect(known).toEqual({ commonName: 'ann' })
})
