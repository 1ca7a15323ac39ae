# Three members: docker compose -f examples/docker-compose.yml up
# A member that loses its volume rejoins automatically.
x-member: &member
  image: etcd-server:2.0.0
  build:
    context: ..
    dockerfile: examples/Dockerfile
  restart: unless-stopped
x-settings: &settings
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: one=http://one:2380,two=http://two:2380,three=http://three:2380
  ETCD_INITIAL_CLUSTER_TOKEN: compose
  ETCD_JOIN: http://one:2380,http://two:2380,http://three:2380
services:
  one:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: one
      ETCD_ADVERTISE_CLIENT_URLS: http://one:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://one:2380
    ports: ['127.0.0.1:2379:2379']
    volumes: ['one:/data']
  two:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: two
      ETCD_ADVERTISE_CLIENT_URLS: http://two:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://two:2380
    volumes: ['two:/data']
  three:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: three
      ETCD_ADVERTISE_CLIENT_URLS: http://three:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://three:2380
    volumes: ['three:/data']
volumes:
  one:
  two:
  three:
