"""Starts each store on a lab's hosts. A function returns the members with the primary first."""

from __future__ import annotations

import sys
from collections.abc import Callable

import yaml

from validation.stores.cases import FOLDER, Experiment
from validation.stores.hosts import CLIENT_HOST, Hosts, Namespaces, run_shell

PYTHON_CLIENTS = f"{sys.executable} {FOLDER}/files/clients.py"
_VALKEY = "valkey-server --protected-mode no --repl-diskless-sync-delay 0"
_HAPROXY_DEFAULTS = """defaults
  mode tcp
  retries 2
  timeout connect 4s
  timeout client 30m
  timeout server 30m
  timeout check 5s
"""
_address = Namespaces.get_address


def start_haproxy(hosts: Hosts, listeners: list[list[str]]) -> None:
    """Start HAProxy next to the clients, with the lines of a `listen` for each port from 5000."""
    text = _HAPROXY_DEFAULTS
    for port, lines in enumerate(listeners, 5000):
        text += "\n  ".join([f"listen port{port}", f"bind 127.0.0.1:{port}", *lines]) + "\n"
    hosts.start(CLIENT_HOST, f"haproxy -db -n 2000 -f {hosts.write('haproxy.cfg', text)}")


def start_cluster(hosts: Hosts, _: Experiment) -> list[str]:
    """Start a Valkey Cluster with three shards."""
    for host in hosts.members:
        hosts.start(host, f"{_VALKEY} --cluster-enabled yes")
        hosts.wait_for_log(host, "Ready to accept")
    nodes = " ".join(f"{_address(host)}:6379" for host in hosts.members)
    hosts.wait_for(f"valkey-cli --cluster create --cluster-yes --cluster-replicas 1 {nodes}")
    for host in hosts.members[3:]:
        hosts.wait_for(f"valkey-cli -h {host} info replication", "link_status:up")
    return hosts.members


def start_sentinel(hosts: Hosts, experiment: Experiment) -> list[str]:
    """Start Valkey with a Sentinel next to each member."""
    hosts.start("m1", _VALKEY)
    for host in hosts.members[1:]:
        hosts.start(host, f"{_VALKEY} --replicaof m1 6379")
        hosts.wait_for(f"valkey-cli -h {host} info replication", "link_status:up")
    down_after = f"down-after-milliseconds db {experiment.options['down_after_ms']}"
    settings = ("resolve-hostnames yes", "monitor db m1 6379 2", down_after)
    for host in hosts.members:
        hosts.write(f"{host}/sentinel.conf", "".join(f"sentinel {each}\n" for each in settings))
        hosts.start(host, "valkey-server sentinel.conf --sentinel", is_store=False)
    for host in hosts.members:
        hosts.wait_for(f"valkey-cli -h {host} -p 26379 info sentinel", "slaves=2,sentinels=3")
    return hosts.members


def start_mongo(hosts: Hosts, experiment: Experiment) -> list[str]:
    """Start a MongoDB replica set."""
    line = (
        "mongod --replSet rs --bind_ip_all --dbpath . --nounixsocket --quiet "
        "--wiredTigerCacheSizeGB 0.25 --setParameter diagnosticDataCollectionEnabled=false"
    )
    for host in hosts.members:
        hosts.start(host, line)
    for host in hosts.members:
        hosts.wait_for_log(host, "Waiting for connections")
    arbiter = "m3" if experiment.has_arbiter else "none"
    return hosts.wait_for(f"{PYTHON_CLIENTS} set_up_mongo {arbiter}").split()


def start_etcd(hosts: Hosts, experiment: Experiment) -> list[str]:
    """Start etcd, as the store or as the voters of another."""
    peers = ",".join(f"{host}=http://{_address(host)}:2380" for host in hosts.members)
    for host in hosts.members:
        line = (
            f"etcd --name {host} --initial-cluster {peers} "
            "--listen-peer-urls http://0.0.0.0:2380 --listen-client-urls http://0.0.0.0:2379 "
            f"--initial-advertise-peer-urls http://{_address(host)}:2380 "
            f"--advertise-client-urls http://{_address(host)}:2379"
        )
        hosts.start(host, line, is_store=experiment.store == "etcd")
    hosts.wait_for("etcdctl --endpoints m1:2379 put ready yes")

    def is_follower(host: str) -> bool:
        return ", true," not in hosts.wait_for(f"etcdctl --endpoints {host}:2379 endpoint status")

    return sorted(hosts.members, key=is_follower)


def _configure_patroni(hosts: Hosts, host: str) -> str:
    account = {"username": "postgres", "password": "lab"}
    postgresql = {
        "listen": "0.0.0.0:5432",
        "connect_address": f"{host}:5432",
        "data_dir": f"{hosts.folder}/{host}/data",
        "pg_hba": ["host all all all trust", "host replication all all trust"],
        "basebackup": {"checkpoint": "fast"},
        "parameters": {"unix_socket_directories": f"{hosts.folder}/{host}"},
        "authentication": {"superuser": account, "replication": account},
    }
    timers = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10}
    settings = {
        "scope": "db",
        "name": host,
        "restapi": {"listen": "0.0.0.0:8008", "connect_address": f"{host}:8008"},
        "etcd3": {"hosts": [f"{_address(each)}:2379" for each in hosts.members]},
        "watchdog": {"mode": "off"},
        "bootstrap": {"dcs": timers, "initdb": ["no-sync"]},
        "postgresql": postgresql,
    }
    return yaml.dump(settings)


def start_patroni(hosts: Hosts, experiment: Experiment) -> list[str]:
    """Start Patroni with etcd, and HAProxy as in Patroni's example."""
    start_etcd(hosts, experiment)
    hosts.write("passwd", "root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n")
    # PostgreSQL does not run as root.
    patroni = "exec unshare --map-user=999 --map-group=999 patroni patroni.yml"
    for host in hosts.members:
        hosts.write(f"{host}/patroni.yml", _configure_patroni(hosts, host))
        hosts.start(host, f"unshare -m sh -c 'mount --bind ../passwd /etc/passwd; {patroni}'")
        hosts.wait_for_log("m1", "initialized a new cluster")
    psql = "psql -h m1 -U postgres -Atc"
    hosts.wait_for(f"{psql} 'create table t (i int)'")
    for host in hosts.members[1:]:
        hosts.wait_for_log(host, "no action. I am")
    hosts.wait_for(f"{psql} 'select count(*) from pg_stat_replication'", "2")
    checks = [
        "option httpchk",
        "http-check expect status 200",
        "default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions",
    ]
    servers = [f"server {x} {x}:5432 maxconn 100 check port 8008" for x in hosts.members]
    start_haproxy(hosts, [checks + servers])
    return hosts.members


def start_galera(hosts: Hosts, _: Experiment) -> list[str]:
    """Start MariaDB with Galera, and HAProxy with m1 as the one writer."""
    options = (
        "--no-defaults --user=mysql --datadir=$PWD/data --innodb-log-file-size=8M "
        "--innodb-buffer-pool-size=32M"
    )
    run_shell(f"cd {hosts.folder}; mkdir m1/data m2/data m3/data; chown -R mysql m1 m2 m3")
    hosts.wait_for(f"mariadb-install-db {options} --skip-test-db", host="m1")
    for host in hosts.members:
        line = (
            f"mariadbd {options} --socket=$PWD/socket --skip-name-resolve --binlog-format=row "
            "--wsrep-on --wsrep-provider=/usr/lib/galera/libgalera_smm.so "
            f"--wsrep-provider-options=gcache.size=8M --wsrep-node-address={_address(host)} "
            "--wsrep-cluster-address=gcomm://m1,m2,m3"
        )
        hosts.start(host, f"{line} --wsrep-new-cluster" if host == "m1" else line)
        hosts.wait_for_log(host, "Synchronized with group, ready")
    schema = (
        "create user u; create database d; grant all on d.* to u; "
        "create table d.t (k serial primary key, i int)"
    )
    hosts.wait_for(f"mariadb -S socket -e '{schema}'", host="m1")
    check = "option mysql-check user u post-41"
    servers = ["server m1 m1:3306 check"]
    servers += [f"server {host} {host}:3306 check backup" for host in hosts.members[1:]]
    closing = "default-server on-marked-down shutdown-sessions"
    start_haproxy(hosts, [[check, *servers], [check, closing, *servers]])
    return hosts.members


def start_rabbit(hosts: Hosts, _: Experiment) -> list[str]:
    """Start RabbitMQ with queues of both types on m1 and on m2, and HAProxy."""
    settings = [
        "loopback_users = none",
        "log.console = true",
        "cluster_formation.peer_discovery_backend = classic_config",
        *(f"cluster_formation.classic_config.nodes.{x[1]} = rabbit@{x}" for x in hosts.members),
    ]
    path = hosts.write("rabbitmq.conf", "\n".join(settings) + "\n")
    line = (
        f"env RABBITMQ_CONFIG_FILE={path} RABBITMQ_MNESIA_BASE=$PWD RABBITMQ_LOG_BASE=$PWD "
        "RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/plugins RABBITMQ_ALLOW_INPUT= "
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1:1' rabbitmq-server"
    )
    for host in hosts.members:
        hosts.write(f"{host}/.erlang.cookie", "lab").chmod(0o400)
        hosts.start(host, line)
    for host in hosts.members:
        hosts.wait_for_log(host, "Server startup complete")
    hosts.wait_for(f"{PYTHON_CLIENTS} set_up_rabbit")
    servers = [f"server {host} {host}:5672 check inter 5s rise 2 fall 3" for host in hosts.members]
    start_haproxy(hosts, [["balance first", *servers]])
    return hosts.members


def start_nats(hosts: Hosts, _: Experiment) -> list[str]:
    """Start NATS with a JetStream stream on all three servers."""
    routes = ",".join(f"nats://{host}:6222" for host in hosts.members)
    cluster = f"--cluster_name lab --cluster nats://0.0.0.0:6222 --routes {routes}"
    for host in hosts.members:
        hosts.start(host, f"nats-server -js -sd . -n {host} {cluster}")
    return hosts.wait_for(f"{PYTHON_CLIENTS} set_up_nats").split()


STARTERS: dict[str, Callable[[Hosts, Experiment], list[str]]] = {
    "cluster": start_cluster,
    "sentinel": start_sentinel,
    "mongo": start_mongo,
    "etcd": start_etcd,
    "patroni": start_patroni,
    "galera": start_galera,
    "rabbit": start_rabbit,
    "nats": start_nats,
}
