description: a content management system
extends: [app]
priority: 110
image_contains: [nextcloud, ghost, drupal, joomla, mediawiki, matomo, moodle, prestashop, magento]
cost:
  cpu: [5ms, 40ms, 200ms]
  source: >-
    estimated (low confidence) from WordPress (52 to 80 ms) and Wagtail (12 to 24 ms)
typical_callees: [database]
