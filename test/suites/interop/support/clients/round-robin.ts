import { type ChannelOptions, Client, credentials } from '@grpc/grpc-js'

/** A grpc-js client with connections of its own, which balances its calls as the Go client does. */
export function roundRobinClient(urls: readonly string[], options: ChannelOptions = {}): Client {
  const hosts = urls.map((url) => new URL(url).host)
  return new Client(`ipv4:${hosts.join(',')}`, credentials.createInsecure(), {
    'grpc.service_config': JSON.stringify({ loadBalancingConfig: [{ round_robin: {} }] }),
    'grpc.enable_http_proxy': 0,
    'grpc.use_local_subchannel_pool': 1,
    ...options,
  })
}
