description: an object store
role: files
priority: 100
image_contains: [minio, seaweedfs, sftp, ceph, garage, registry]
cost:
  cpu: [200us, 1ms, 5ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
