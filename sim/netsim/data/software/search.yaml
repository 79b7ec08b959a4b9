description: a search engine
role: search
priority: 190
image_contains: [elasticsearch, opensearch, solr, meilisearch, typesense, sphinx, manticore]
service_names: [elasticsearch, opensearch]
cost:
  cpu: [1ms, 5ms, 25ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
