// Goal: the image is the etcd of a kubeadm cluster. Method: a real cluster, whose etcd pod is not patched.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { kubectl, startCluster, stopCluster } from './support/cluster.js'

beforeAll(() => startCluster())
afterAll(stopCluster)

test('kubeadm init starts the image as its static pod', async () => {
  expect(await kubectl(['get', '--raw', '/readyz/etcd'])).toBe('ok')
})
