description: the MongoDB driver for Node.js
extends: mongodb
measured_on: mongodb 8.0.0
options:
  connectTimeoutMS: {default: 30000}
