# The commands of an entrypoint or a health check that fail or wait without another service. The
# source of each is its program's manual (medium confidence).
#
#   command  A regular expression for whole words of the command line, or a list of them.
#   stores   If the command names no host, it uses the service's data store: the first entry that
#            fits the product or the role of exactly one store that the service calls.
#   variables  The variables that can name its hosts.
#   only_in_loop  It counts only if a loop retries it.
#
# A waiter retries by itself. `timeout_s` is its default limit, and `timeout` finds another one. It
# then fails, unless it has a `strict` flag that is not given and starts the command after `--`.

sql: &sql [postgres, mysql, mariadb, database]

waiters:
  wait-for-it:
    command: 'wait-for-it(\.sh)?'
    timeout: '(?:-t|--timeout)[ =](\d+)'
    timeout_s: 15
    strict: ' (-s|--strict)\b'
  wait-for: {command: 'wait-for(\.sh)?', timeout: '(?:-t|--timeout)[ =](\d+)', timeout_s: 15}
  dockerize: {command: 'dockerize(?=.* --?wait)', timeout: '-timeout[ =](\d+)s', timeout_s: 10}
  docker-compose-wait: {command: '^wait$', variables: [WAIT_HOSTS]}
  wait4x: {command: 'wait4x', timeout: '(?:-t|--timeout)[ =](\d+)s', timeout_s: 10}
  redis script: {command: '\S*wait[\w-]*(redis|valkey)\S*', stores: [redis, valkey]}
  rabbitmq script: {command: '\S*wait[\w-]*rabbit\S*', stores: [rabbitmq]}
  mongodb script: {command: '\S*wait[\w-]*mongo\S*', stores: [mongo]}
  database script: {command: '\S*wait[\w-]*(db|database|postgres|pg|psql|mysql|maria)\S*|\S*pre_start\.py', stores: *sql}
  other script: {command: 'wait[-_]?(for|on|port)\S*'}

commands:
  migration:
    command:
      - 'alembic( \S+)*? (upgrade|stamp)'
      - '(flask|superset|airflow)( \S+)*? db (upgrade|migrate|init)'
      - 'aerich upgrade'
      - 'yoyo apply'
      - '\S*(manage\.py|django-admin) (migrate\w*|createcachetable|loaddata|createsuperuser)'
      - 'artisan migrate\S*'
      - '\S*console (doctrine:(migrations?:migrate|schema:update|database:create|query:sql)|d:m:m|dbal:run-sql)'
      - 'yii migrate\S*'
      - 'phinx migrate'
      - '(rails|rake)( \S+)*? db:\S+'
      - '\S*prisma\S* (migrate (deploy|dev)|db (push|seed))'
      - 'drizzle-kit (migrate|push)\S*'
      - '\S*typeorm\S*( \S+)*? migration:run'
      - 'knex( \S+)*? migrate:(latest|up)'
      - 'sequelize(-cli)? db:migrate'
      - 'mikro-orm migration:up'
      - 'ace(\.js)? migration:run'
      - '(node-pg-migrate|db-migrate|dbmate|goose|migrate|sql-migrate|migrate-mongo)( \S+)*? up'
      - '(flyway|liquibase)( \S+)*? (migrate|update)'
      - '(sqlx|diesel) (migrate|migration) run'
      - 'atlas (migrate|schema) apply'
      - 'mix ecto\.(migrate|setup)'
      - 'ef database update'
      - '\S*Release\.migrate\S*'
      - '(medusa|directus|payload) (db:migrate|migrations run|bootstrap|migrate)'
    stores: *sql
  # A script or subcommand that is named for what it does.
  own migration:
    command: '(?!\S*make)(\S*[/_:-])?(migrate|(run[-_]?)?migrations?)([-_:]?(up|run|db|deploy|prod|latest))?(\.(py|[cm]?js|ts|sh|php|rb))?(?= up$|$)'
    stores: *sql
  postgres client: {command: 'pg_isready|psql|createdb', variables: [PGHOST], stores: [postgres]}
  mysql client: {command: 'mysql(admin)?|mariadb(-admin)?', variables: [MYSQL_HOST], stores: [mysql, mariadb]}
  # Its host is in a variable that only the deployment sets.
  netcat without a host: {command: 'nc( -\w+( \d)?| _)*( 5432| 3306)?$', stores: *sql}
  other clients:
    command: '(redis|valkey)-cli|mongo(sh)?|cqlsh|sqlcmd|nc|ncat|netcat|curl|wget|grpc[-_]health[-_]probe'
  django check: {command: '\S*manage\.py (check --database|showmigrations|dbshell)', stores: *sql}
  celery: {command: 'celery( \S+)*? (inspect|status)', stores: [rabbitmq, redis, valkey]}
  inline connection: {command: '\S*(psycopg2?|asyncpg|pymysql|MySQLdb)\.connect\S*', stores: *sql}
  # A here-document holds the program, as in the entrypoint of Cookiecutter Django.
  inline program: {command: '^python3?( -)?$', only_in_loop: true, stores: *sql}
