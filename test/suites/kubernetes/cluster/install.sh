#!/usr/bin/env bash
# Puts the programs and images of cluster.sh into KUBE_DIR, once. Needs micromamba and Debian's package lists.
set -euo pipefail
readonly KUBERNETES=1.34
mkdir -p "${KUBE_DIR:?}"
cd "$KUBE_DIR"
[ ! -e "complete-$KUBERNETES" ] || exit 0
rm -rf bin conda debian images complete-*
mkdir bin debian images

micromamba create -q -y -p "$PWD/conda" -c conda-forge "kubernetes-"{client,node,server}"=$KUBERNETES" coredns
# Installing the packages would start containerd on this machine, so they are only unpacked.
(cd debian && apt-get download -qq -o APT::Sandbox::User=root containerd containernetworking-plugins runc)
for package in debian/*.deb; do dpkg-deb --extract "$package" debian; done
ln -s "$PWD"/conda/bin/{kube*,coredns} "$PWD"/debian/usr/bin/{containerd*,ctr} "$PWD/debian/usr/sbin/runc" bin/

# write_image NAME PROGRAM [ARGUMENT...]: writes an archive whose only layer has a program and its libraries.
write_image() {
  local work program library
  work=$(mktemp -d "$PWD/image-XXXXXX")
  program=$(PATH=$PWD/bin:$PATH type -P "$2")
  install -D "$program" "$work/root/bin/$2"
  install -d -m 1777 "$work/root/tmp"
  # Kubernetes needs the dynamic linker, which ldd does not list for its programs, but does for the shell.
  { ldd "$program" /bin/sh 2>/dev/null || true; } | awk '/\(0x/ && $(NF - 1) ~ /^\// { print $(NF - 1) }' |
    while read -r library; do install -D "$library" "$work/root$library"; done
  tar --create --file "$work/layer.tar" --directory "$work/root" .
  (cd "$work" && node --input-type=commonjs - "$(dpkg --print-architecture)" "$(sha256sum layer.tar)" "$@") <<'END'
const { writeFileSync } = require('node:fs')
const [architecture, checksum, name, ...Entrypoint] = process.argv.slice(2)
const rootfs = { type: 'layers', diff_ids: [`sha256:${checksum.split(' ')[0]}`] }
const config = { Env: ['PATH=/bin'], Entrypoint }
writeFileSync('image.json', JSON.stringify({ os: 'linux', architecture, config, rootfs }))
writeFileSync('manifest.json', JSON.stringify([{ RepoTags: [name], Config: 'image.json', Layers: ['layer.tar'] }]))
END
  tar --create --file "images/$2.tar" --directory "$work" image.json layer.tar manifest.json
  rm -rf "$work"
}

version=$(bin/kubeadm version -o short)
for component in kube-{apiserver,controller-manager,scheduler}; do
  write_image "registry.k8s.io/$component:$version" "$component"
done
write_image example.test/coredns:v1 coredns
write_image example.test/pause:v1 sleep infinity
touch "complete-$KUBERNETES"
