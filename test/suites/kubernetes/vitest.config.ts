// The scenarios of `npm run release-check -- kubernetes`, which need root and a real cluster. Each one starts its own cluster, and the nodes have
// fixed addresses, so the scenarios run one after the other.
import { resolve } from 'node:path'
import { defineConfig } from 'vitest/config'

const MINUTE_MS = 60_000

export default defineConfig({
  root: resolve(import.meta.dirname, '..', '..', '..'),
  test: {
    reporters: ['verbose'],
    projects: ['kubeadm', 'chart'].map((name, groupOrder) => ({
      test: {
        name,
        include: [
          `test/suites/kubernetes/${name}*.scenario.ts`,
          `test/suites/kubernetes/${name}/*.scenario.ts`,
        ],
        sequence: { groupOrder },
        // The steps of a scenario build on each other.
        bail: 1,
        fileParallelism: false,
        testTimeout: 20 * MINUTE_MS,
        hookTimeout: 30 * MINUTE_MS,
        expect: { poll: { timeout: 5 * MINUTE_MS, interval: 2000 } },
      },
    })),
  },
})
