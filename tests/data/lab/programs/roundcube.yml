services:
  roundcube:
    image: roundcube/roundcubemail:1.6.5-apache
    ports: ["8080:80"]
    environment: {ROUNDCUBEMAIL_DB_TYPE: mysql, ROUNDCUBEMAIL_DB_HOST: db}
    deploy:
      resources: {limits: {cpus: "0.25"}}
  db:
    image: mariadb:10.11
    environment: {MARIADB_ROOT_PASSWORD: example}
    deploy:
      resources: {limits: {cpus: "0.25"}}
