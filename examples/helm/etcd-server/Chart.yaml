apiVersion: v2
name: etcd-server
description: An etcd-compatible key-value server on Node.js
type: application
version: 0.14.1
appVersion: 0.14.1
kubeVersion: '>=1.27.0-0'
keywords: [etcd, raft, key-value]
