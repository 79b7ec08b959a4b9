"""Finds host names in URLs, `HOST:PORT` pairs, options and environment variables."""

from __future__ import annotations

import re
from collections.abc import Iterator

_HOSTNAME_PATTERN = r"[A-Za-z0-9][A-Za-z0-9_.-]*"
#: A URL can list several hosts, but ends before a comma that starts the next URL.
_URL_PATTERN = re.compile(
    r"[a-z][a-z0-9+.-]*:(?://)+(?:[^/@\s,]*@)?"
    r"((?:(?!,[a-z][a-z0-9+.-]{0,30}://)[^/?#\s\"'`;|)])+)",
    re.IGNORECASE,
)
#: As in `user@tcp(db)`, `user:password@db` and `user@db:1521`, but not in an email address.
_HOST_AFTER_CREDENTIALS_PATTERN = re.compile(
    rf"(?:@[a-z]*\(|:[^\s@:]*@(?![a-z]*\()|@(?=[\w.-]+:\d))({_HOSTNAME_PATTERN}(?::\d+)?)"
)
_HOST_AND_PORT_PATTERN = re.compile(rf"(?<![\w.@/:-])({_HOSTNAME_PATTERN}):(\d{{2,5}})(?![\w.])")
_HOST_CLI_OPTION_PATTERN = re.compile(
    rf"(?:^|\s)(?:-h|-H|--host|--hostname|--server)[= ]\s*({_HOSTNAME_PATTERN})(?::(\d+))?(?=\s|$)"
)
_NETCAT_COMMAND_PATTERN = re.compile(rf"\bnc (?:-\w+ )*({_HOSTNAME_PATTERN}) (\d{{2,5}})")
#: As in the lists of Pgpool's backends: `0:db`, `0:db:5432:1`.
_NUMERIC_ID_AND_HOST_PATTERN = re.compile(
    rf"(?<![\w.:-])\d{{1,2}}:({_HOSTNAME_PATTERN})(?:(?![\w:])|(?=:\d{{4,5}}\b))"
)
#: The resolver in front of a gRPC target: `dns:///`, `dns://SERVER/`, `dns:/` or `dns:`.
_GRPC_RESOLVER_PATTERN = re.compile(r"(?<![\w.:/-])(?:dns|passthrough):(?://[\w.:]*/|/?(?=[a-z]))")
_KEY_VALUE_ADDRESS_PATTERN = re.compile(
    r"(?:host|hostname|server|data source|addr|address|endpoint|upstream|backend)"
    rf"[\w.-]*\s*[=:]\s*['\"]?({_HOSTNAME_PATTERN})(?::(\d+))?",
    re.IGNORECASE,
)
_HOST_LIST_PATTERN = re.compile(
    rf"{_HOSTNAME_PATTERN}(?::\d+)?(?:[,;\s]+{_HOSTNAME_PATTERN}(?::\d+)?)*"
)
#: Names of variables and options that hold an address: DB_HOST, --redis.server, ELASTIC_NODES.
_ADDRESS_VARIABLE_NAME_PATTERN = re.compile(
    r"(?:^|[_.\s-])(?:HOST(?:S|NAME|ADDR)?|SERVERS?|ADDR|ADDRESS(?:ES)?|URLS?|URIS?|"
    r"ENDPOINTS?|BROKERS?|NODES?|BACKENDS?|UPSTREAMS?|TARGETS?|PEERS?|SEEDS?|MASTER|PRIMARY|"
    r"LEADER|DSN|CONNECT|DISCOVERY|BOOTSTRAP|GATEWAY|PROXY|SERVICE|H)\d*"
    r"(?:$|[_.\s-](?:NAME|ADDR|HOST|URL|TCP|IP|API|INTERNAL|\d+)$)",
    re.IGNORECASE,
)
_HOST_HEADER_PATTERN = re.compile(r"(?i)\bhost: ?\S+")
_CAMEL_CASE_BOUNDARY_PATTERN = re.compile(r"(?<=[a-z])(?=[A-Z])")
#: Names of backends that variables join to HOST without a separator, as libpq's PGHOST does. Not
#: every prefix will do, because VHOST, GHOST and LOCALHOST name no callee.
_BACKEND_WORDS_PATTERN = (
    "PG|POSTGRES|DB|DATABASE|SQL|MONGO|ORACLE|REDIS|VALKEY|CACHED?|MQ|AMQP|MQTT|RABBIT|KAFKA|NATS|"
    "BROKER|QUEUE|ELASTIC|SEARCH|SOLR|SMTP|MAIL|LDAP|API|BACKEND"
)
#: Words for the address of a client or of the service itself, not of a callee.
_OWN_OR_CLIENT_WORDS = (
    "ALLOWED|ALLOW(?=ORIGIN)|TRUSTED|CORS|ORIGINS|ORIGIN(?=$|LIST)|ADVERTISED?|CALLBACKS?|"
    "REDIRECTS?|NO_PROXY|CSRF|WHITELIST|LISTEN|LISTENERS|FORWARDED_ALLOW"
)
#: Words for such an address if it is a bare name. A URL in such a variable is that of a callee.
_OWN_NAME_WORDS = (
    "ORIGIN|VIRTUAL_HOST|COOKIES?|BIND|LISTENER|CLUSTER_NAME|NODE_NAME|LETSENCRYPT|CERTS?|"
    "CERTIFICATES?|CERTBOT|SUBJECTS?"
)
#: Some programs join the words of a name, as in Traefik's accesscontrolalloworiginlist.
_WHOLE_WORD_TEMPLATE = (
    r"(?i)(?<![a-z])(?:ACCESSCONTROL)?({})"
    r"(?:HOSTS?|ORIGINS?|IPS?|UR[LI]S?|ADDR|ADDRESS|DOMAINS?|PROXIES|NAMES?)?(?:LIST)?(?![a-z])"
)
_OWN_OR_CLIENT_WORD_PATTERN = re.compile(_WHOLE_WORD_TEMPLATE.format(_OWN_OR_CLIENT_WORDS))
_OWN_NAME_WORD_PATTERN = re.compile(_WHOLE_WORD_TEMPLATE.format(_OWN_NAME_WORDS))
_SERVICE_URL_NAME_PATTERN = re.compile(r"(?i)_(?:SERVICE|SVC|API)_(?:BASE_)?(?:UR[LI]|ENDPOINT)$")


def find_hosts_and_ports_in_setting(text: str, key: str = "") -> Iterator[tuple[str, int | None]]:
    """Yield the host and port of every address in a setting. The port can be None.

    Args:
        text: The value of a variable or option, or a line of a configuration file.
        key: The name of the variable or option, if there is one.
    """
    text = _GRPC_RESOLVER_PATTERN.sub("grpc://", text)
    plain = text.strip().strip("\"'")
    if _is_own_or_client_address(key, plain):
        return
    if key and _HOST_LIST_PATTERN.fullmatch(plain) and is_address_name(key, plain):
        for part in re.split(r"[,;\s]+", plain):
            yield _split_host_port(part)
    for match in _URL_PATTERN.finditer(text):
        for part in match[1].split(","):
            yield _split_host_port(part.rpartition("@")[2])
    for pattern in (_HOST_AFTER_CREDENTIALS_PATTERN, _KEY_VALUE_ADDRESS_PATTERN):
        for match in pattern.finditer(text):
            yield _split_host_port(match[1])
    for pattern in (_HOST_AND_PORT_PATTERN, _NETCAT_COMMAND_PATTERN):
        for match in pattern.finditer(text):
            yield match[1], int(match[2])
    for pattern in (_HOST_CLI_OPTION_PATTERN, _NUMERIC_ID_AND_HOST_PATTERN):
        yield from ((match[1], None) for match in pattern.finditer(text))


def list_hosts_in_command(text: str) -> list[str]:
    """Return the hosts in a command. It does not connect to that of a `Host` header."""
    return [host for host, _ in find_hosts_and_ports_in_setting(_HOST_HEADER_PATTERN.sub("", text))]


def _is_own_or_client_address(key: str, value: str) -> bool:
    """Return whether a setting's name says that it holds no callee, and its value allows that."""
    name = _CAMEL_CASE_BOUNDARY_PATTERN.sub("_", key).strip()
    word = _OWN_OR_CLIENT_WORD_PATTERN.search(name)
    url = None if re.search(r"[,\s]", value) else _URL_PATTERN.match(value)
    if url is None:
        return bool(word or _OWN_NAME_WORD_PATTERN.search(name))
    if word is None:
        return False
    # In CALLBACK_API_URL, or with the host `callbacks`, the word is the name of a service.
    is_host = word[1].lower().removesuffix("s") in url[1].lower()
    is_service = _SERVICE_URL_NAME_PATTERN.match(name, word.end())
    return not (is_host or is_service)


def is_address_name(key: str, value: str) -> bool:
    """Return whether the name of a variable or option says that its value is an address.

    A name without a separator must start with a kind of backend or with the host itself, as in
    `MYSQLHOST=db` and `AUTHHOST=auth`.
    """
    host = re.escape(_split_host_port(value)[0])
    joined = rf"(?i)({_BACKEND_WORDS_PATTERN}|^{host})(?=HOST|SERVER|ADDR|UR[LI])"
    names = (_CAMEL_CASE_BOUNDARY_PATTERN.sub("_", key), re.sub(joined, r"\1_", key))
    return any(map(_ADDRESS_VARIABLE_NAME_PATTERN.search, names))


def _split_host_port(text: str) -> tuple[str, int | None]:
    host, _, port = text.strip("[]()").partition(":")
    number = re.match(r"\d+", port)
    return host, int(number[0]) if number else None
