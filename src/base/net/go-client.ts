/**
 * Whether a call comes from etcd's Go client. This package's client also names an API version, but
 * retries other gRPC statuses.
 */
export const isGoClient = (call: { metadata(key: string): string | undefined }): boolean =>
  call.metadata('client-api-version') !== undefined &&
  call.metadata('user-agent')?.includes('grpc-go/') === true
