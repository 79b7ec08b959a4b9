description: an object store
role: files
priority: 100
image_contains: [minio, rustfs, seaweedfs, sftp, ceph, garage, registry]
cost:
  cpu: [200us, 3ms, 20ms]
  source: >-
    estimated (low confidence): the Docker registry 2.8.2 took 6.8 ms for a 100 kB blob on a 2.0 GHz
    Xeon. The cost grows with the size of the object
