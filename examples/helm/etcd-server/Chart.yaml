apiVersion: v2
name: etcd-server
description: An etcd-compatible key-value server on Node.js
type: application
version: 2.0.0
appVersion: 2.0.0
kubeVersion: '>=1.27.0-0'
keywords: [etcd, raft, key-value]
