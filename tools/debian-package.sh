#!/usr/bin/env bash
# Builds a Debian package with the programs in /usr/bin, a systemd unit and the user etcd. It replaces Debian's etcd-server, and
# keeps its data in /var/lib/etcd/default and its settings in /etc/default/etcd.
# Needs the npm registry and dpkg-deb. Usage: tools/debian-package.sh [DIRECTORY]; the default is the working directory.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
folder=$(mkdir -p "${1:-.}" && cd "${1:-.}" && pwd)
version=$(node -p 'require(process.argv[1]).version' "$root/package.json")
architecture=$(dpkg --print-architecture)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
readonly root folder version architecture work
# The package's files must be world-readable, whatever the caller's umask.
umask 022

(cd "$root" && npm pack --silent --pack-destination "$work" >/dev/null)
npm install --silent --no-audit --no-fund --omit=dev --ignore-scripts --prefix "$work/npm" "$work"/*.tgz
package="$work/package"
place="$package/usr/lib/etcd-server"
mkdir -p "$package"/{DEBIAN,usr/bin,usr/lib,usr/lib/systemd/system,usr/share/doc/etcd-server-node}
mv "$work/npm/node_modules/etcd-server" "$place"
# Leave out the packages that tools/build/bundle.mjs has bundled.
mkdir -p "$place/node_modules"
node -e '
  const { existsSync, readFileSync } = require("node:fs")
  const [root, folder] = process.argv.slice(1)
  const dependenciesOf = (path) => {
    const { dependencies, optionalDependencies } = JSON.parse(readFileSync(`${path}/package.json`, "utf8"))
    return Object.keys({ ...dependencies, ...optionalDependencies })
  }
  const bundled = ["fastify", "level", "light-my-request", "pino", "prom-client"]
  const needed = new Set(dependenciesOf(root).filter((name) => !bundled.includes(name)))
  for (const name of needed) {
    if (!existsSync(`${folder}/${name}`)) continue // It is nested in its dependent.
    for (const other of dependenciesOf(`${folder}/${name}`)) needed.add(other)
  }
  console.log([...needed].filter((name) => !/types/.test(name)).join("\n"))
' "$root" "$work/npm/node_modules" | while read -r name; do
  [ -d "$work/npm/node_modules/$name" ] || continue
  mkdir -p "$(dirname "$place/node_modules/$name")"
  mv "$work/npm/node_modules/$name" "$place/node_modules/$name"
done
# The S3 SDK comes from the checkout, because its newest version may need a newer Node.js than Debian's.
(cd "$root" && node --input-type=module -e '
  import { copyPackages } from "./tools/package/program-packages.mjs"
  copyPackages(process.argv[1], ["@aws-sdk/client-s3"])
' "$place/node_modules")
chmod -R a+rX,go-w "$place/node_modules"
# Remove LevelDB's sources and its binaries for other platforms.
store="$place/node_modules/classic-level"
rm -rf "$store"/{deps,binding.cc,binding.gyp}
find "$store/prebuilds" -mindepth 1 -maxdepth 1 ! -name "linux-$(node -p process.arch)" -exec rm -rf {} +
find "$store/prebuilds" -name '*.musl.node' -delete
find "$place/node_modules" \( -name '.*' -o -name test -o -name '*.md' \) -prune -exec rm -rf {} +
programs=$(node -p 'Object.keys(require(process.argv[1]).bin).join(" ")' "$root/package.json")
for program in $programs; do
  chmod 755 "$place/bin/$program"
  ln -s "../lib/etcd-server/bin/$program" "$package/usr/bin/$program"
done
replaced='etcd, etcd-server'
recommended='Recommends: etcd-client'
if [[ $programs == *etcdctl* ]]; then replaced="$replaced, etcd-client" recommended=''; fi
mkdir -p "$package/usr/share/man/man1" "$package/usr/share/bash-completion/completions"
for page in "$place"/docs/man/*.1; do
  gzip -9n <"$page" >"$package/usr/share/man/man1/${page##*/}.gz"
done
rm -r "$place/docs/man"
documents="$package/usr/share/doc/etcd-server-node"
mv "$place/docs" "$place/examples" "$place"/{ARCHITECTURE,CHANGELOG,CONTRIBUTING,SECURITY}.md "$place/NOTICE" "$documents/"
git -C "$root" log -1 --format="etcd-server-node ($version) unstable; urgency=medium%n%n  * See CHANGELOG.md.%n%n -- %an <%ae>  %aD" |
  gzip -9n >"$documents/changelog.gz"
"$place/bin/etcdctl" completion bash >"$package/usr/share/bash-completion/completions/etcdctl"
# Remove the code cache that this run of etcdctl has written.
rm -rf "$place/dist/bundle/compiled"
{
  echo 'Apache-2.0, see /usr/share/common-licenses/Apache-2.0. The packages within have notices of their own:'
  cat "$place/dist/bundle/NOTICES.txt"
} >"$documents/copyright"
"$root/tools/package/name-node.sh" "$place" /usr/bin/node /usr/lib/etcd-server
install -D -m 644 -t "$place/debian" "$root"/tools/package/debian/*.sh
install -D -m 644 -t "$place/tools/build" "$root/tools/build/code-cache.mjs"
# The unit uses Debian's names, so that existing settings and data are found. Each start saves a copy of the settings, because
# purging etcd-server deletes them; postinst then restores them.
sed -e '1d' \
  -e 's|^Documentation=.*|Documentation=file:///usr/share/doc/etcd-server-node/docs/operate/install.md|' \
  -e 's|^Environment=ETCD_DATA_DIR=.*|Environment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%H\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd-server-node/etcd/default|' \
  -e 's|^ExecStart=.*|ExecStartPre=-+/bin/sh -c "test ! -e /etc/default/etcd \|\| cp -p /etc/default/etcd /var/lib/etcd-server-node/settings"\nExecStart=/usr/bin/etcd $DAEMON_ARGS|' \
  -e '/^StateDirectory/d' \
  -e '$aAlias=etcd2.service' \
  "$root/examples/etcd.service" >"$package/usr/lib/systemd/system/etcd.service"

cat >"$package/DEBIAN/control" <<EOF
Package: etcd-server-node
Version: $version
Architecture: $architecture
Maintainer: $(git -C "$root" log -1 --format='%an <%ae>')
Installed-Size: $(du -sk "$package/usr" | cut -f1)
Depends: nodejs (>= 20.19), libc6, passwd
Provides: $replaced
Conflicts: $replaced
Replaces: $replaced
Section: net
Priority: optional
${recommended:+$recommended
}Description: distributed key-value store that speaks etcd's protocols
 A member of an etcd cluster on Node.js: gRPC and HTTP for clients, Raft
 between members. It takes the place of etcd-server and keeps its data.
EOF
scripts="$root/tools/package/debian"
install -m 755 "$scripts"/{postinst,prerm,postrm} "$package/DEBIAN/"
install -m 644 "$scripts/triggers" "$package/DEBIAN/"
file="$folder/etcd-server-node_${version}_$architecture.deb"
dpkg-deb --root-owner-group --build "$package" "$file" >&2
echo "$file"
