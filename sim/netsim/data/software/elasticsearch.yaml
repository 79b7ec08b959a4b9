description: Elasticsearch or OpenSearch, serving search requests
images: [elasticsearch, opensearch]
work.workers:
  per_core: 1.5
  extra: 1
  source: >-
    documented: the search thread pool,
    https://www.elastic.co/docs/reference/elasticsearch/configuration-reference/thread-pool-settings
