#!/bin/sh
# docker 7.2.0 (PyPI) is the official Docker client for Python, used here with requests 2.34.2.
#
# Expected: A client configured with TLSConfig(ca_cert=...) or DOCKER_CERT_PATH trusts the CA that
#   signed the daemon's certificate, as the Docker CLI does with the same files.
# Actual: If REQUESTS_CA_BUNDLE or CURL_CA_BUNDLE is set, only that bundle is used and the daemon's
#   certificate is rejected. requests gives these variables precedence over the session's CA
#   setting, which is where docker stores ca_cert.
# Impact: Companies set these variables on every machine for their proxy. Scripts that work
#   elsewhere then fail with "certificate verify failed" on a valid certificate.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    docker==7.2.0 requests==2.34.2 urllib3==2.8.1 idna==3.22 certifi==2026.10.19.post1 charset-normalizer==3.5.3
openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=localhost -addext subjectAltName=DNS:localhost \
    -keyout "$dir/key.pem" -out "$dir/ca.pem" 2>/dev/null
unset REQUESTS_CA_BUNDLE CURL_CA_BUNDLE
DIR=$dir PYTHONPATH=$dir python3 -B - <<'PY'
import os
import ssl
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import certifi
import docker
import requests

files = os.environ["DIR"]


class Engine(BaseHTTPRequestHandler):
    """A fake Docker Engine that responds to pings."""

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"OK")

    def log_message(self, *_):
        pass


engine = HTTPServer(("127.0.0.1", 0), Engine)
secured = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
secured.load_cert_chain(f"{files}/ca.pem", f"{files}/key.pem")
engine.socket = secured.wrap_socket(engine.socket, server_side=True)
threading.Thread(target=engine.serve_forever, daemon=True).start()


def ping():
    tls = docker.tls.TLSConfig(ca_cert=f"{files}/ca.pem", verify=True)
    client = docker.APIClient(f"https://localhost:{engine.server_port}", version="1.44", tls=tls)
    try:
        return "answers" if client.ping() else "no"
    except requests.exceptions.SSLError as error:
        return "certificate verify failed" if "CERTIFICATE_VERIFY_FAILED" in str(error) else str(error)


found = {"no variable": ping()}
for name in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):
    os.environ[name] = certifi.where()
    found[name] = ping()
    del os.environ[name]
print(found)
assert found.pop("no variable") == "answers"
assert set(found.values()) == {"certificate verify failed"}
PY
