page: docs/operate/upgrade.md
runbook: true
retry: [endpoint health, endpoint hashkv]
