/** The metadata by which a member recognizes this version of etcd's Go client. */
export const goMetadata = (version: string): Record<string, string> => ({
  'client-api-version': version,
  'user-agent': 'grpc-go/1.82.1',
})
