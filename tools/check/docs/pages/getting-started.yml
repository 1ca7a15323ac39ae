page: docs/getting-started.md
