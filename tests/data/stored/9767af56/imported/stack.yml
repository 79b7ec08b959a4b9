services:
  web: {image: example/web, ports: ["80:8000"], environment: {API_URL: "http://api", AUTH_URL: "http://auth"}}
  api: {image: example/api}
  auth: {image: example/auth}
