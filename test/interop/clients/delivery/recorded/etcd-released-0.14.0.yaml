a burst of small values:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 patroni-4.0.4 patroni-4.1.6 single-frames
  hidden: etcd3gw-debian etcd3gw-2.8.0
values of up to 200 KB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames python-etcd
values of 300 KB to 1.5 MB with previous values:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 patroni-4.0.4 patroni-4.1.6 python-etcd
  hidden: etcd3gw-debian etcd3gw-2.8.0
  wrong: single-frames
20 MB for a client that pauses:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 patroni-4.0.4 patroni-4.1.6
  hidden: etcd3gw-debian etcd3gw-2.8.0
  wrong: single-frames
a list of 200 KB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 single-frames python-etcd
a list of 3 MB in 21,000 keys:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6
  error: single-frames
a list of 10 MB in little memory:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4 patroni-4.1.6 python-etcd
  error: single-frames
a resumed watch of 3.6 MB in 1,200 revisions:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3
  hidden: etcd3gw-debian etcd3gw-2.8.0
  silent: single-frames
a resumed watch of 300 KB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 python-etcd
  hidden: etcd3gw-debian etcd3gw-2.8.0
  silent: single-frames
a resumed watch of 70 MB:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3
  hidden: etcd3gw-debian etcd3gw-2.8.0
  silent: single-frames
a deletion of 3 MB with previous values:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 patroni-4.0.4 patroni-4.1.6 python-etcd
  hidden: etcd3gw-debian etcd3gw-2.8.0
  wrong: single-frames
a deletion of 100,000 keys:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 etcd3 patroni-4.0.4 patroni-4.1.6
  hidden: etcd3gw-debian etcd3gw-2.8.0
  silent: single-frames
a revision whose previous values exceed the memory budget:
  closed: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied
  error: ours ours-proxied jetcd etcd3 single-frames
  silent: python-etcd3 etcd3gw-debian etcd3gw-2.8.0
  complete: patroni-4.0.4 patroni-4.1.6
a compacted revision:
  compacted: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd python-etcd3 python-etcd
  error: etcd3 single-frames
  silent: etcd3gw-debian etcd3gw-2.8.0
a compaction while a client pauses:
  compacted: go-3.5 go-3.7 ours jetcd python-etcd3
  complete: go-3.5-proxied go-3.7-proxied ours-proxied
  error: etcd3 single-frames
  silent: etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4
  listed again: patroni-4.1.6
a lost permission:
  closed: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied
  error: ours ours-proxied jetcd etcd3 patroni-4.1.6 single-frames python-etcd
  silent: python-etcd3 etcd3gw-debian etcd3gw-2.8.0
auth enable without a password:
  error: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd etcd3 patroni-4.1.6 single-frames python-etcd
  silent: python-etcd3 etcd3gw-debian etcd3gw-2.8.0 patroni-4.0.4
auth enable with a password:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied python-etcd
  silent: patroni-4.0.4
  listed again: patroni-4.1.6
a graceful restart:
  complete: go-3.5 go-3.5-proxied go-3.7 go-3.7-proxied ours ours-proxied jetcd etcd3
  error: python-etcd3 single-frames python-etcd
  hidden: etcd3gw-debian etcd3gw-2.8.0
  listed again: patroni-4.0.4 patroni-4.1.6
a crash that invalidates tokens, while a client pauses:
  complete: go-3.5 go-3.7 ours ours-proxied jetcd
  closed: go-3.5-proxied go-3.7-proxied
  error: python-etcd3 etcd3 single-frames
  hidden: etcd3gw-debian etcd3gw-2.8.0
  listed again: patroni-4.1.6
