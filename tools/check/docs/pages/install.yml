page: docs/operate/install.md
