/** The places in the repository that state the project's version. */

const VERSION = String.raw`\d+\.\d+\.\d+`
const after = (prefix) => new RegExp(`(?<=${prefix})${VERSION}`, 'gm')
const IMAGE_TAG = after('etcd-server:')

/** For each file, a pattern that matches the version and nothing else. */
export const VERSION_PLACES = new Map([
  ['package.json', after('^  "version": "')],
  ['package-lock.json', after(String.raw`"name": "etcd-server",\s+"version": "`)],
  ['src/base/version.ts', after("PROJECT_VERSION = '")],
  ['README.md', after('This is version ')],
  ['docs/operate/install.md', after('^Release: ')],
  ['examples/Dockerfile', after(String.raw`etcd-server:|image\.version="`)],
  ['examples/docker-compose.yml', IMAGE_TAG],
  ['examples/helm/etcd-server/Chart.yaml', after('^version: |^appVersion: ')],
  ['examples/kubernetes-tls.yaml', IMAGE_TAG],
  ['examples/kubernetes.yaml', IMAGE_TAG],
])

export const isVersion = (text) => new RegExp(`^${VERSION}$`).test(text)
