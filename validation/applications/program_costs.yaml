# The programs that program_costs.py measures. Install them on Debian 12, with LAB as the folder:
#
#   apt-get install --no-install-recommends apache2 libapache2-mod-php php-mysql php-intl php-apcu
#     mariadb-server postgresql curl, and the `apt` packages below (decline dbconfig-common)
#   python3 -m venv $LAB/venv && $LAB/venv/bin/pip install ...the `pip` packages
#   npm install --prefix $LAB ...the `npm` packages
#   micromamba create -p $LAB/conda -c conda-forge ...the `conda` packages
#
# `setup` and `command` start the program on port 8080, in an empty folder. `prepare` runs once it
# listens, and may print a request header. Every response must contain `expect`. `guess_ms` is the
# CPU time per request that was expected before the first measurement. `container` describes the
# program in the terms of the Docker API, for the recordings of load_series.py.
backends:
  postgres:
    container: {Image: "postgres:15"}
    port: 5432
    command: |
      as_postgres="setpriv --reuid postgres --regid postgres --clear-groups /usr/lib/postgresql/15/bin"
      echo lab > password
      $as_postgres/initdb -D pg -E UTF8 --no-sync --auth-host scram-sha-256 --pwfile password
      $as_postgres/postgres -D pg -k $PWD -c shared_preload_libraries=pg_stat_statements
    setup: |
      until pg_isready -q -h $PWD; do sleep 0.2; done
      psql -q -h $PWD -U postgres -c "CREATE EXTENSION pg_stat_statements;
        CREATE TABLE articles (id int PRIMARY KEY, title text, body text);
        INSERT INTO articles SELECT i, 'Article ' || i, repeat(md5(i::text), 10)
        FROM generate_series(1, 1000) i"
    counters: >-
      psql -At -F ' ' -h $PWD -U postgres -c "SELECT sum(calls),
      (SELECT sum(sessions) FROM pg_stat_database) FROM pg_stat_statements"
  mariadb:
    container: {Image: "mariadb:10.11"}
    port: 3306
    command: |
      mariadb-install-db --no-defaults --user=mysql --datadir=$PWD/db > /dev/null
      mariadbd --no-defaults --user=mysql --datadir=$PWD/db --socket=$PWD/db.sock --skip-name-resolve
    setup: |
      mariadb -S db.sock -e "CREATE DATABASE lab; GRANT ALL ON *.* TO lab@'127.0.0.1' IDENTIFIED BY 'lab';
        CREATE TABLE lab.articles (id int PRIMARY KEY, title text, body text)
        SELECT seq id, concat('Article ', seq) title, repeat(md5(seq), 10) body FROM lab.seq_1_to_1000"
    counters: >-
      mariadb -N -S db.sock -e "SELECT variable_value FROM information_schema.global_status
      WHERE variable_name IN ('QUESTIONS', 'CONNECTIONS') ORDER BY variable_name DESC"
  http:
    port: 8081
    command: |
      head -c 2000 /dev/zero | tr '\0' x > page
      printf 'frontend f\n mode http\n bind 127.0.0.1:8081\n' > backend.cfg
      echo ' http-request return status 200 content-type text/plain file page' >> backend.cfg
      haproxy -q -db -f backend.cfg

programs:
  mediawiki:
    apt: [mediawiki=1:1.39.17-1+deb12u2]
    guess_ms: 50
    backend: mariadb
    setup: |
      cd /usr/share/mediawiki; rm -f /etc/mediawiki/LocalSettings.php
      php maintenance/install.php --confpath /etc/mediawiki --dbserver 127.0.0.1 --dbname wiki \
        --dbuser lab --dbpass lab --server http://localhost:8080 --scriptpath /mediawiki \
        --pass a-long-lab-password Lab Admin
      echo '$wgMainCacheType = CACHE_ACCEL;' >> /etc/mediawiki/LocalSettings.php
    command: &apache |
      echo 'Listen 127.0.0.1:8080' > /etc/apache2/ports.conf
      rm -f /run/apache2/apache2.pid; apache2ctl -D FOREGROUND
    paths: ["/mediawiki/index.php?title=Main_Page"]
    expect: MediaWiki has been installed
  dokuwiki:
    apt: [dokuwiki=0.0.20220731.a-2]
    guess_ms: 15
    command: *apache
    paths: ["/dokuwiki/doku.php?id=wiki:syntax", "/dokuwiki/doku.php?id=wiki:welcome"]
    expect: sectionedit1
  adminer:
    apt: [adminer=4.8.1-1]
    guess_ms: 8
    backend: mariadb
    setup: a2enconf -q adminer
    command: *apache
    prepare: |
      curl -sfL -c jar -o /dev/null localhost:8080/adminer/ \
        -d 'auth[driver]=server&auth[server]=127.0.0.1&auth[username]=lab&auth[password]=lab'
      echo Cookie: $(awk 'NF == 7 {print $6 "=" $7 ";"}' jar)
    paths: ["/adminer/?server=127.0.0.1&username=lab&db=lab&select=articles"]
    expect: Article 20
  redmine:
    apt: [redmine=5.0.4-5+deb12u1, redmine-pgsql=5.0.4-5+deb12u1, puma=5.6.5-3+deb12u2]
    guess_ms: 70
    backend: postgres
    setup: |
      cd /usr/share/redmine; export RAILS_ENV=production REDMINE_LANG=en SECRET_KEY_BASE=lab
      echo 'production: {adapter: postgresql, host: 127.0.0.1, username: postgres, password: lab,
        database: postgres}' > /etc/redmine/default/database.yml
      echo 'gem "puma"' > Gemfile.local
      bundle exec rake db:migrate > /dev/null; bundle exec rake redmine:load_default_data
      bundle exec ruby bin/rails runner 'p = Project.create!(name: "Lab", identifier: "lab")
        25.times { |i| Issue.create!(project: p, tracker: Tracker.first, author_id: 1,
        subject: "Problem #{i}", description: "Some text. " * 50) }'
    command: bundle exec puma -e production -b tcp://127.0.0.1:8080
    warm_up_phases: 2
    paths: [/projects/lab/issues, /issues/5]
    expect: Problem
  django:
    container: {Image: example/site, Args: [gunicorn, -w, "2", lab.wsgi], Env: [DB_HOST=db]}
    pip: [django==5.2.20, gunicorn==27.0.1, "psycopg[binary]==3.3.11"]
    guess_ms: 25
    backend: postgres
    setup: |
      $LAB/venv/bin/django-admin startproject lab .
      echo 'DEBUG, ALLOWED_HOSTS = False, ["*"]
      DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1",
        "USER": "postgres", "PASSWORD": "lab", "NAME": "postgres"}}' >> lab/settings.py
      $LAB/venv/bin/python manage.py migrate -v 0
      $LAB/venv/bin/python manage.py shell -v 0 -c 'from django.test import Client
      users = [User.objects.create_superuser(f"user{i}") for i in range(20)]
      (client := Client()).force_login(users[0])
      print("Cookie: sessionid=" + client.session.session_key)' > header
    command: $LAB/venv/bin/gunicorn -w 2 -b 127.0.0.1:8080 lab.wsgi
    prepare: cat header
    paths: [/admin/auth/user/, /admin/]
    expect: user0
  flask:
    pip: [flask==3.1.3, sqlalchemy==2.1.10, gunicorn==27.0.1, "psycopg[binary]==3.3.11"]
    guess_ms: 2.5
    backend: postgres
    command: PGPASSWORD=lab $LAB/venv/bin/gunicorn -w 2 -b 127.0.0.1:8080 --chdir $FILES flask_site:app
    paths: [/]
    expect: Article 990
  fastapi:
    pip: [fastapi==0.168.5, sqlalchemy==2.1.10, uvicorn==0.58.0, "psycopg[binary]==3.3.11"]
    guess_ms: 3
    backend: postgres
    command: PGPASSWORD=lab $LAB/venv/bin/uvicorn --port 8080 --app-dir $FILES fastapi_site:app > log
    paths: [/]
    expect: Article 990
  fastify:
    npm: [fastify@5.12.10, pg@8.23.1]
    guess_ms: 0.7
    backend: postgres
    command: PGPASSWORD=lab NODE_PATH=$LAB/node_modules node $FILES/fastify_site.js > log
    warm_up_phases: 2
    paths: [/]
    expect: Article 990
  node-red:
    container: {Image: "nodered/node-red:4.1"}
    npm: [node-red@4.1.18]
    guess_ms: 1.2
    setup: |
      echo '[{"id": "t", "type": "tab"},
        {"id": "a", "z": "t", "type": "http in", "url": "/flow", "method": "get", "wires": [["b"]]},
        {"id": "b", "z": "t", "type": "function", "outputs": 1, "wires": [["c"]],
         "func": "msg.payload = {answer: Date.now()}; return msg"},
        {"id": "c", "z": "t", "type": "http response"}]' > flows.json
    command: node-red --userDir $PWD --port 8080 flows.json
    prepare: until curl -sf -o /dev/null localhost:8080/flow; do sleep 0.5; done
    warm_up_phases: 2
    paths: [/flow]
    expect: answer
  tomcat:
    apt: [tomcat10=10.1.60-1~deb12u1, tomcat10-examples=10.1.60-1~deb12u1]
    guess_ms: 0.8
    command: CATALINA_BASE=/var/lib/tomcat10 CATALINA_TMPDIR=$PWD /usr/share/tomcat10/bin/catalina.sh run
    prepare: curl -sf -o /dev/null localhost:8080/examples/jsp/jsp2/el/basic-arithmetic.jsp
    warm_up_phases: 3
    paths: [/examples/jsp/jsp2/el/basic-arithmetic.jsp]
    expect: Basic Arithmetic
  prometheus:
    apt: [prometheus=2.42.0+ds-5+deb12u1]
    guess_ms: 2
    setup: |
      echo 'scrape_configs: [{job_name: self, scrape_interval: 1s,
        static_configs: [{targets: ["127.0.0.1:8080"]}]}]' > config.yml
    command: prometheus --config.file config.yml --storage.tsdb.path data --web.listen-address 127.0.0.1:8080
    prepare: sleep 12
    paths:
      - /api/v1/query?query=go_goroutines
      - /api/v1/query?query=sum(rate(prometheus_http_request_duration_seconds_bucket[1m]))by(le)[5m:1s]
    expect: '"value'
  registry:
    apt: [docker-registry=2.8.2+ds1-1]
    guess_ms: 1.5
    setup: |
      echo "{version: 0.1, storage: {filesystem: {rootdirectory: $PWD}}, http: {addr: '127.0.0.1:8080'}}" > config.yml
    command: docker-registry serve config.yml > log 2>&1
    prepare: |
      head -c 100000 /dev/zero | tr '\0' x > blob
      url=$(curl -sf -X POST -w '%header{location}' localhost:8080/v2/lab/blobs/uploads/)
      curl -sf -T blob "$url&digest=sha256:$(sha256sum blob | cut -c -64)"
    paths: ["/v2/lab/blobs/sha256:d69e68988157833272305aaf21f453c800346e8a3640db6578e260215542e5d4"]
    expect: xxxx
  radicale:
    pip: [radicale==3.9.3]
    guess_ms: 8
    command: |
      $LAB/venv/bin/radicale --config "" --hosts 127.0.0.1:8080 --auth-type none \
        --storage-filesystem-folder data 2> log
    prepare: |
      curl -sf -o /dev/null -u lab:lab -X MKCALENDAR localhost:8080/lab/work/
      printf '%s\r\n' BEGIN:VCALENDAR VERSION:2.0 PRODID:lab BEGIN:VEVENT UID:1 SUMMARY:Meeting \
        DTSTAMP:20250101T100000Z DTSTART:20250101T100000Z END:VEVENT END:VCALENDAR > event.ics
      curl -sf -o /dev/null -u lab:lab -T event.ics localhost:8080/lab/work/
      echo Authorization: Basic $(printf lab:lab | base64)
    paths: [/lab/work/, /lab/work/event.ics]
    expect: Meeting
  traefik:
    conda: [traefik=3.7.1]
    guess_ms: 0.35
    backend: http
    setup: |
      echo 'http: {routers: {r: {rule: Host(`localhost`), service: s}},
        services: {s: {loadBalancer: {servers: [{url: "http://127.0.0.1:8081"}]}}}}' > routes.yml
    command: >-
      traefik --entrypoints.web.address=127.0.0.1:8080 --providers.file.filename=routes.yml
      --global.checknewversion=false
    prepare: until curl -sf -o /dev/null localhost:8080; do sleep 0.5; done
    paths: [/]
    expect: xxxx
  caddy:
    apt: [caddy=2.6.2-5]
    guess_ms: 0.35
    backend: http
    command: HOME=$PWD caddy reverse-proxy --from :8080 --to 127.0.0.1:8081
    paths: [/]
    expect: xxxx
  haproxy:
    apt: [haproxy=2.6.12-1+deb12u4]
    guess_ms: 0.1
    backend: http
    setup: |
      printf 'listen l\n mode http\n bind 127.0.0.1:8080\n server s 127.0.0.1:8081\n' > proxy.cfg
    command: haproxy -q -db -f proxy.cfg
    paths: [/]
    expect: xxxx

  # The presets are based on the programs above. Those below were measured afterward to test them.
  roundcube:
    container: {Image: "roundcube/roundcubemail:1.6.5-apache", Env: [ROUNDCUBEMAIL_DB_HOST=db]}
    apt: [roundcube=1.6.5+dfsg-1+deb12u14, roundcube-mysql=1.6.5+dfsg-1+deb12u14]
    guess_ms: 12
    backend: mariadb
    setup: |
      mariadb -S db.sock lab < /usr/share/roundcube/SQL/mysql.initial.sql
      echo '<?php $config["db_dsnw"] = "mysql://lab:lab@127.0.0.1/lab";' > /etc/roundcube/debian-db-roundcube.php
      echo 'Alias /roundcube /var/lib/roundcube/public_html' > /etc/apache2/conf-enabled/roundcube-alias.conf
    command: *apache
    paths: [/roundcube/]
    expect: rcmloginuser
  phpmyadmin:
    apt: [phpmyadmin=4:5.2.1+dfsg-1+deb12u1]
    guess_ms: 60
    backend: mariadb
    setup: |
      echo '<?php $cfg["Servers"] = [1 => ["auth_type" => "config", "host" => "127.0.0.1",
        "user" => "lab", "password" => "lab"]];' > /etc/phpmyadmin/conf.d/lab.php
      ln -sf /etc/phpmyadmin/apache.conf /etc/apache2/conf-enabled/phpmyadmin.conf
    command: *apache
    prepare: |
      curl -sf -c jar -o /dev/null localhost:8080/phpmyadmin/
      echo Cookie: $(awk 'NF == 7 {print $6 "=" $7 ";"}' jar)
    paths: ["/phpmyadmin/index.php?route=/sql&db=lab&table=articles&pos=0"]
    expect: Article 20
  datasette:
    container: {Image: "datasetteproject/datasette:0.65.7", Args: [datasette, lab.db]}
    pip: [datasette==0.65.7]
    guess_ms: 40
    setup: |
      $LAB/venv/bin/python -c 'import sqlite3; db = sqlite3.connect("lab.db")
      db.execute("CREATE TABLE articles (id integer PRIMARY KEY, title text, body text)")
      db.executemany("INSERT INTO articles VALUES (?, ?, ?)",
        [(i, f"Article {i}", f"Text {i}. " * 35) for i in range(1000)]); db.commit()'
    command: $LAB/venv/bin/datasette -p 8080 lab.db > log
    paths: [/lab/articles, /lab/articles/20]
    expect: Article 20
  verdaccio:
    container: {Image: "verdaccio/verdaccio:6"}
    npm: [verdaccio@6.8.0]
    guess_ms: 3
    setup: |
      echo '{storage: ./storage, auth: {htpasswd: {file: ./users}},
        packages: {"**": {access: $all, publish: $all}}}' > config.yaml
    command: verdaccio -c config.yaml -l 127.0.0.1:8080 > log
    prepare: |
      mkdir package; cd package; echo '{"name": "lab", "version": "1.0.0"}' > package.json
      npm publish --registry http://localhost:8080 --//localhost:8080/:_authToken=none >&2
    warm_up_phases: 2
    paths: [/lab]
    expect: dist-tags
  seaweedfs:
    conda: [seaweedfs=4.18]
    guess_ms: 1
    command: >-
      weed server -dir . -ip 127.0.0.1 -master.telemetry=false -volume.port 8082
      -master.volumeSizeLimitMB 64 -filer -filer.port 8080 2> log
    prepare: |
      head -c 100000 /dev/zero | tr '\0' x > blob; head -c 100000 /dev/urandom >> blob
      curl -sf --retry 20 --retry-all-errors --retry-delay 1 -o /dev/null -F file=@blob localhost:8080/lab/
    paths: [/lab/blob]
    expect: xxxx

  # These were chosen for a blind test with load_series.py, and played no part in any constant.
  influxdb:
    # An import would not assume that nginx calls the image of a database.
    container: {Image: "golang:1.19", Args: [influxd]}
    apt: [influxdb=1.6.7~rc0-1+b13]
    setup: |
      printf '%s\n' 'reporting-enabled = false' '[meta]' 'dir = "meta"' '[data]' 'dir = "data"' \
        'wal-dir = "wal"' '[http]' 'bind-address = "127.0.0.1:8080"' > config.toml
    command: influxd -config config.toml 2> log
    prepare: |
      curl -sf -o /dev/null localhost:8080/query -d 'q=CREATE DATABASE lab'
      seq 0 14399 | awk '{print "cpu,host=h" $1 % 10 " load=" $1 % 97, int($1 / 10)}' |
        curl -sf 'localhost:8080/write?db=lab&precision=m' --data-binary @-
    paths: ["/query?db=lab&q=SELECT+mean(load)+FROM+cpu+WHERE+time>=0+AND+time<1d+GROUP+BY+time(1h),host"]
    expect: '"host":"h9"'
  shaarli:
    container: {Image: "php:8.2-apache"}
    apt: [shaarli=0.12.1+dfsg-8+deb12u2]
    setup: a2enmod -q rewrite; rm -f /var/lib/shaarli/data/*.php
    command: *apache
    prepare: |
      curl -sfL -b jar -c jar -o /dev/null localhost:8080/shaarli/install
      curl -sf -b jar -o /dev/null localhost:8080/shaarli/install \
        -d 'setlogin=lab&setpassword=lab&continent=UTC&city=UTC&title=Lab&language=en'
      token=$(curl -sf -b jar -c jar localhost:8080/shaarli/login | sed -n 's/.*name="token" value="\(\w*\).*/\1/p' | head -1)
      curl -sfL -b jar -c jar -o /dev/null localhost:8080/shaarli/login -d "login=lab&password=lab&token=$token"
    paths: [/shaarli/]
    expect: linklist-item
  devpi:
    container: {Image: example/devpi, Args: [devpi-server]}
    pip: [devpi-server==6.22.0, devpi-client==7.3.0]
    setup: $LAB/devpi/bin/devpi-init --serverdir data --no-root-pypi > log
    command: $LAB/devpi/bin/devpi-server --serverdir data --host 127.0.0.1 --port 8080 > log
    prepare: |
      for i in $(seq 20); do
        mkdir lab-1.$i; printf 'Metadata-Version: 1.1\nName: lab\nVersion: 1.%s\n' $i > lab-1.$i/PKG-INFO
        tar czf lab-1.$i.tar.gz lab-1.$i
      done
      for command in 'use http://localhost:8080' 'login root --password=' 'index -c lab' 'use root/lab' \
        'upload lab-*.tar.gz'; do $LAB/devpi/bin/devpi --clientdir client $command > client.log; done
    paths: [/root/lab/+simple/lab/]
    expect: lab-1.20.tar.gz
