/**
 * Length of the kernel's accept queue, which the kernel may cap. Every `listen` on a socket sets it
 * again, also through another descriptor.
 */
export const BACKLOG = 4096
