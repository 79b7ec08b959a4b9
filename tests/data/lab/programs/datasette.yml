services:
  datasette:
    image: datasetteproject/datasette:0.65.7
    command: datasette -h 0.0.0.0 /mnt/lab.db
    ports: ["8080:8001"]
    deploy:
      resources: {limits: {cpus: "0.25"}}
