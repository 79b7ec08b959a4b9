services:
  phpmyadmin:
    image: phpmyadmin:5.2.1
    x-netsim: {role: app} # A console gets no load otherwise.
    ports: ["8080:80"]
    environment: {PMA_HOST: db}
    deploy:
      resources: {limits: {cpus: "0.25"}}
  db:
    image: mariadb:10.11
    environment: {MARIADB_ROOT_PASSWORD: example}
    deploy:
      resources: {limits: {cpus: "0.25"}}
