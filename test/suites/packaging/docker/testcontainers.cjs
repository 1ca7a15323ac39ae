// Starts the image named by the argument with @testcontainers/etcd, and prints a value that it
// wrote and read through the published port.
const { EtcdContainer } = require('@testcontainers/etcd')

async function main() {
  const container = await new EtcdContainer(process.argv[2]).start()
  const call = async (method, request) => {
    const url = `${container.getClientEndpoint()}/v3/kv/${method}`
    return (await fetch(url, { method: 'POST', body: JSON.stringify(request) })).json()
  }
  await call('put', { key: btoa('kept'), value: btoa('yes') })
  const { kvs } = await call('range', { key: btoa('kept') })
  await container.stop()
  process.stdout.write(atob(kvs[0].value))
}

main()
