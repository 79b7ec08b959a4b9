services:
  verdaccio:
    image: verdaccio/verdaccio:6
    ports: ["8080:4873"]
    deploy:
      resources: {limits: {cpus: "0.25"}}
