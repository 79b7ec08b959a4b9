description: Apache Tomcat with its standard connector
images: [tomcat]
work.workers:
  value: 200
  source: >-
    documented: maxThreads, https://tomcat.apache.org/tomcat-10.1-doc/config/http.html
work.backlog: {value: 100, source: "documented: acceptCount, on the same page"}
