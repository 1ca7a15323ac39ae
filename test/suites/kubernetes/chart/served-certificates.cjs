// Runs in the pod of a member. Prints the fingerprints of the certificates that its client port and its peer port serve.
const { once } = require('node:events')
const { readFileSync } = require('node:fs')
const { connect } = require('node:tls')

async function print(port, directory) {
  const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) =>
    readFileSync(`${directory}/${name}`),
  )
  const socket = connect({ host: '127.0.0.1', servername: 'localhost', port, ca, cert, key })
  await once(socket, 'secureConnect')
  console.log(socket.getPeerCertificate().fingerprint256)
  socket.resume().end()
}

print(2379, '/tls').then(() => print(2380, '/peer-tls'))
