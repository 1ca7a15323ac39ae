a burst of small values:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
values of up to 200 KB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames python-etcd last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  hidden: etcd3gw-debian
a value of 5 KB before a quiet period:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass python-etcd
values of 300 KB to 1.5 MB with previous values:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames python-etcd last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  hidden: etcd3gw-debian
20 MB for a client that pauses:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  hidden: etcd3gw-debian
a list of 200 KB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 python-etcd last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  silent: single-frames
a list of 3 MB in 21,000 keys:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  silent: single-frames
a list of 10 MB in little memory:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 python-etcd last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  silent: single-frames
a resumed watch of 3.6 MB in 1,200 revisions:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours jetcd python-etcd3 etcd3 etcd3gw-2.8.0 single-frames last-line-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  silent: ours-proxied
  hidden: etcd3gw-debian
a resumed watch of 300 KB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 single-frames python-etcd last-line-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
a resumed watch of 70 MB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 single-frames last-line-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
a deletion of 3 MB with previous values:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames python-etcd last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  hidden: etcd3gw-debian
a deletion of 100,000 keys:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  hidden: etcd3gw-debian
  silent: last-line-nginx patroni-4.1.6-nginx
a revision whose previous values exceed the memory budget:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  hidden: etcd3gw-debian
a compacted revision:
  compacted: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 python-etcd last-line-nginx last-line-tls go-3.7-grpc-pass ours-grpc-pass
  error: etcd3 single-frames
  silent: etcd3gw-debian etcd3gw-2.8.0 etcd3gw-2.8.0-tls
a compaction while a client pauses:
  compacted: go-3.5 go-3.7 ours jetcd python-etcd3 last-line-tls go-3.7-grpc-pass ours-grpc-pass
  complete: go-3.5-proxied go-3.7-proxied ours-proxied last-line-nginx patroni-4.1.6-nginx
  error: etcd3 single-frames
  hidden: etcd3gw-debian
  silent: etcd3gw-2.8.0 patroni-4.0.4 etcd3gw-2.8.0-tls
  listed again: patroni-4.1.6
a lost permission:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.1.6 single-frames last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  error: python-etcd
auth enable without a password:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames last-line-nginx patroni-4.1.6-nginx last-line-tls etcd3gw-2.8.0-tls go-3.7-grpc-pass ours-grpc-pass
  error: python-etcd
auth enable with a password:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied patroni-4.1.6 python-etcd patroni-4.1.6-nginx go-3.7-grpc-pass ours-grpc-pass
  not started: patroni-4.0.4
a graceful restart:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd etcd3 go-3.7-grpc-pass ours-grpc-pass
  error: python-etcd3 single-frames python-etcd last-line-nginx last-line-tls
  hidden: etcd3gw-debian etcd3gw-2.8.0 etcd3gw-2.8.0-tls
  listed again: patroni-4.0.4 patroni-4.1.6 patroni-4.1.6-nginx
a crash that invalidates tokens, while a client pauses:
  complete: go-3.5 go-3.7 ours jetcd go-3.7-grpc-pass ours-grpc-pass
  silent: go-3.5-proxied go-3.7-proxied ours-proxied
  error: python-etcd3 etcd3 single-frames last-line-nginx last-line-tls
  hidden: etcd3gw-debian etcd3gw-2.8.0 etcd3gw-2.8.0-tls
  listed again: patroni-4.1.6 patroni-4.1.6-nginx
