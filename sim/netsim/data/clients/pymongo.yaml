description: PyMongo
extends: mongodb
measured_on: pymongo 4.20.3
options:
  connectTimeoutMS: {default: 20000}
