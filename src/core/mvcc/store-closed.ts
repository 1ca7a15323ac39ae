/**
 * The backend is closed, because the member stops or a received snapshot replaces its state. Every
 * read of the MVCC store reports this, also a read that began earlier and resumes now. The client
 * gets etcd's retryable "server stopped".
 */
export const STORE_CLOSED = { kind: 'failed', code: 'STOPPED' } as const
export type StoreClosed = typeof STORE_CLOSED
