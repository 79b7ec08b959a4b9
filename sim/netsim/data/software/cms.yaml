description: a content management system
extends: [app]
priority: 110
image_contains: [nextcloud, ghost, drupal, joomla, matomo, moodle, prestashop, magento]
cost:
  cpu: [2ms, 40ms, 200ms]
  source: >-
    estimated (low confidence) from DokuWiki (6.7 ms), Wagtail (12 to 24 ms), MediaWiki (44 ms) and
    WordPress (52 to 80 ms)
typical_callees: [database]
