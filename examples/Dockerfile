# docker build -f examples/Dockerfile -t etcd-server:0.9.0 -t etcd-server .
FROM node:22-slim AS build
WORKDIR /opt/etcd-server
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
# Further packages of package.json: @aws-sdk/client-s3 for backups in S3.
ARG PACKAGES=
# Each program runs once, so that its compiled form is there.
RUN npm run build && tools/package/name-node.sh . /usr/local/bin/node \
  && bin/etcdctl version && bin/etcdutl version && chmod -R a+rX dist \
  && node tools/package/program-packages.mjs image/node_modules ${PACKAGES} \
  && mkdir image/dist && mv dist/bundle dist/console image/dist/ \
  && mv bin node package.json proto examples/image/* image/

FROM node:22-slim
LABEL org.opencontainers.image.title="etcd-server" \
  org.opencontainers.image.description="An etcd-compatible key-value daemon on Node.js" \
  org.opencontainers.image.version="0.9.0" \
  org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /opt/etcd-server/image /opt/etcd-server
# A container that runs as another number, with no name, is in the group root.
RUN ln -s /opt/etcd-server/bin/etcd /opt/etcd-server/bin/etcdctl /opt/etcd-server/bin/etcdutl /usr/local/bin/ \
  && mkdir -m 770 /data && chown 1000:0 /data
# The user node, as a number: Kubernetes cannot tell from a name that it is not root.
USER 1000:1000
VOLUME /data
EXPOSE 2379 2380
HEALTHCHECK --interval=10s --timeout=6s --start-period=60s CMD ["/opt/etcd-server/health"]
ENTRYPOINT ["/opt/etcd-server/entrypoint"]
