/**
 * No route has a JSON schema. These stubs keep fastify from loading its schema compilers at
 * startup; the bundle omits those packages.
 */
const refuse = (): never => {
  throw new Error('routes have no schemas here')
}

/** Options for every fastify instance. */
export const NO_SCHEMAS = {
  schemaController: {
    compilersFactory: { buildValidator: () => refuse, buildSerializer: () => refuse },
  },
}
