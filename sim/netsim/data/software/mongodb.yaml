description: MongoDB
extends: [database]
commands: [mongod]
images: [mongo, mongodb, mongodb-community-server, percona-server-mongodb]
work.backlog:
  value: 128
  source: >-
    documented: --listenBacklog in mongod --help, https://jira.mongodb.org/browse/DOCS-15619
