page: README.md
server: npm start
