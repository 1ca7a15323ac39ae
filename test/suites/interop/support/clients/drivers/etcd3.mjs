/** The driver of npm's etcd3. */
import { Etcd3 } from 'etcd3'
import * as p from './protocol.mjs'

const client = new Etcd3({
  hosts: p.ENDPOINT,
  ...(p.USERNAME !== '' && { auth: { username: p.USERNAME, password: p.PASSWORD } }),
  ...(p.IS_LARGE && { grpcOptions: { 'grpc.max_receive_message_length': -1 } }),
})
const show = (kind, kv, previous) =>
  p.show(kind, kv.key, kv.mod_revision, kv.value, previous?.value)

if (p.IS_LIST) {
  const showAll = ({ kvs }) => {
    for (const kv of kvs) show('PUT', kv)
  }
  client.getAll().prefix(p.PREFIX).exec().then(showAll, p.fail)
} else {
  const request = client.watch().prefix(p.PREFIX).startRevision(p.REVISION)
  if (p.WANTS_PREVIOUS) request.withPreviousKV()
  request
    .watcher()
    .on('connected', () => p.say('ready'))
    .on('put', (kv, previous) => show('PUT', kv, previous))
    .on('delete', (kv, previous) => show('DELETE', kv, previous))
    .on('disconnected', (error) => p.say(`warning ${error}`))
    .on('error', p.fail)
    .on('end', () => p.say('closed'))
}
