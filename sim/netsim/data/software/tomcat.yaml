description: Apache Tomcat with its standard connector
extends: [jvm]
commands: ['catalina\.sh']
default_port: 8080
images: [tomcat]
work.backlog:
  value: 100
  source: >-
    documented: acceptCount, https://tomcat.apache.org/tomcat-10.1-doc/config/http.html
work.on_disconnect: {value: finish, source: measured}
work.queue:
  formula: "[max_connections - max_threads, 0] | max"
  source: >-
    measured: it accepts connections while its threads are busy. That maxConnections bounds them is
    documented
options:
  max_connections:
    directive: maxConnections
    default: 8192
    source: >-
      https://tomcat.apache.org/tomcat-10.1-doc/config/http.html
  max_threads:
    directive: maxThreads
    default: 200
    source: >-
      https://tomcat.apache.org/tomcat-10.1-doc/config/http.html
work.workers:
  formula: max_threads
  source: >-
    documented: each thread handles one request at a time
image.shutdown_time: {value: 600ms, source: measured as PID 1}
image.drain_timeout:
  value: 2600ms
  source: "measured with Tomcat 10.1: it waits for a servlet's requests for its unloadDelay of 2 s"
work.keepalive_timeout: {value: 20s, source: "measured: connectionTimeout in the standard server.xml"}
