# docker build -f examples/Dockerfile -t etcd-server:2.0.0 -t etcd-server .
# For the control plane of a kubeadm cluster, add --target kubeadm (docs/operate/kubeadm.md).
FROM node:26-slim AS build
WORKDIR /src
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
# Further packages from package.json to include.
ARG PACKAGES=
# The files of the release archive, with its Node.js.
RUN npm run archive -- --unpacked --out /out --packages ${PACKAGES} \
  && mv /out/* /opt/etcd-server && install -m 755 examples/image/* /opt/etcd-server/

FROM debian:13-slim AS programs
LABEL org.opencontainers.image.title="etcd-server" \
  org.opencontainers.image.description="An etcd-compatible key-value daemon on Node.js" \
  org.opencontainers.image.version="2.0.0" \
  org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /opt/etcd-server /opt/etcd-server
RUN for program in etcd etcdctl etcdutl node/bin/node; do ln -s /opt/etcd-server/$program /usr/local/bin/; done \
  && echo /opt/etcd-server/node/lib >/etc/ld.so.conf.d/etcd-server.conf && ldconfig

# Runs as root, like etcd's own image: kubeadm's data directory and private keys belong to root.
FROM programs AS kubeadm
EXPOSE 2379 2380
CMD ["etcd"]

# The default target.
FROM programs
# /data belongs to group 0, which is the group of a container that runs as an arbitrary UID.
RUN useradd --uid 1000 --create-home node && mkdir -m 770 /data && chown 1000:0 /data
# The data paths of other etcd images. A new volume inherits their mode, so any user can write to it.
RUN install -d -m 1777 /var/lib/etcd /etcd-data /bitnami/etcd /bitnami/etcd/data \
  && for program in etcd etcdctl etcdutl; do ln -sf /opt/etcd-server/launcher /usr/local/bin/$program; done
# The user node. Kubernetes needs a numeric UID to verify runAsNonRoot.
USER 1000:1000
VOLUME /data
EXPOSE 2379 2380
HEALTHCHECK --interval=10s --timeout=6s --start-period=60s CMD ["/opt/etcd-server/health"]
ENTRYPOINT ["/opt/etcd-server/entrypoint"]
