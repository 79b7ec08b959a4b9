description: a Java program
images: [logstash*, zookeeper*, cp-zookeeper, cassandra*, solr*, neo4j*, activemq*, keycloak*,
  kafka*, elasticsearch*, opensearch*, openjdk, eclipse-temurin, amazoncorretto]
commands: [java]
variables: [JAVA_OPTS, JAVA_TOOL_OPTIONS, JDK_JAVA_OPTIONS, SERVER_TOMCAT_THREADS_MAX]
flag_variables: [JAVA_TOOL_OPTIONS, JDK_JAVA_OPTIONS, JAVA_OPTS, CATALINA_OPTS]
open_files: 524288  # -XX:+MaxFDLimit, which is on by default, raises the soft limit.
image.startup_cpu:
  formula: "'10s' if is_imported else none"
  is_assumed: true
  is_cpu_bound: true
  source: >-
    estimated (low confidence). Class loading and compilation keep a CPU busy during the whole
    start, so a CPU limit prolongs it (confluentinc/cp-demo#289, moby/moby#34126)
image.shutdown_time:
  formula: "'drain' if sigterm_handler == 'true' else '0s'"
  after_last_request: 0s
  source: >-
    documented in java.lang.Runtime: the JVM runs its shutdown hooks and exits; a hook is assumed to
    wait for the requests
image.stop_exit_code: {value: 143, source: "measured as PID 1 with Java 17, with and without a shutdown hook, and with Tomcat 10.1"}
calls.dns:
  value: {cache: 30s}
  source: >-
    measured with the HttpClient of Java 25: 60 of 60 connections went to one address, which it
    keeps for 30 s, even if that refuses them
options:
  sigterm_handler:
    pattern: (true|false)
    source: stated by the user
  max_threads:
    flags: [-Dserver.tomcat.threads.max]
    directive: 'server\.tomcat\.(?:threads\.max|max-threads)'
    variables: [SERVER_TOMCAT_THREADS_MAX]
    source: >-
      https://docs.spring.io/spring-boot/appendix/application-properties/
work.workers:
  formula: max_threads
  source: >-
    documented: the request threads of Spring Boot's Tomcat. The JVM uses all CPUs, and
    -XX:ActiveProcessorCount only sizes its own pools
work.queue:
  formula: "[8192 - max_threads, 0] | max if max_threads else none"
  source: "documented: server.tomcat.max-connections of Spring Boot's Tomcat"
wakeup_fraction:
  value: 0.7
  log_sd: 0.6
  source: >-
    measured (low confidence): at saturation, Tomcat saved 71% of its CPU time per request, some of
    it probably through further compilation
has_single_dash_flags: true
variable_prefix: SERVER_(?=TOMCAT_|JETTY_|UNDERTOW_|NETTY_|SHUTDOWN)
ignored:
  # The JVM. Its cost is part of the CPU time and the memory.
  - '-(jar|cp|classpath|server|noverify|ea|javaagent|agentlib|verbose|X\S*)|add-\w+|enable-\S+|class-path|module\S*'
  # Properties of the JVM and of the application, but not those of its server or its pools.
  - '-D(java|jdk|file|user|sun|log\w*|otel|dd|catalina|com\.sun)\.\S+'
  - '(-D)?(server\.(port|address)|spring\.(profiles|config|application)\.\S+|management\.\S+)'
