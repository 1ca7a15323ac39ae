import type { Socket } from 'node:net'

/**
 * The open sockets of this thread's clients, whatever listener has accepted them. A TLS connection
 * has two: its TCP socket, and the TLS socket that wraps it. Their owners add and delete them.
 */
export const clientSockets = new Set<Socket>()
