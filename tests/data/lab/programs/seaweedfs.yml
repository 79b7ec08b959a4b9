services:
  seaweedfs:
    image: chrislusf/seaweedfs:4.18
    command: server -dir /data -filer
    ports: ["8080:8888"]
    deploy:
      resources: {limits: {cpus: "0.25"}}
