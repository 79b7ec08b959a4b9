description: Elasticsearch or OpenSearch, serving search requests
extends: [search, jvm]
images: [elasticsearch, opensearch]
work.workers:
  formula: cores * 3 // 2 + 1
  source: >-
    documented: the search thread pool,
    https://www.elastic.co/docs/reference/elasticsearch/configuration-reference/thread-pool-settings
