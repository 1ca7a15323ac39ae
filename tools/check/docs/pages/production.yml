page: docs/operate/production.md
runbook: true
retry: [endpoint health]
