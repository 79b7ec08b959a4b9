#!/bin/sh
# podman-compose 1.6.0 (PyPI) runs Compose files with Podman.
#
# Expected: `deploy: {replicas: 3}` starts three containers, as `docker compose up` and
#   `docker stack deploy` do, because the default mode is `replicated`.
# Actual: One container starts, with no warning. The replica count is only used if
#   `mode: replicated` is set explicitly. The older `scale: 3` works.
# Impact: A stack that is moved to Podman has a third of the capacity and no redundancy when its
#   container dies.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m pip install --quiet --no-compile --no-deps --target "$dir/packages" \
    podman-compose==1.6.0 python-dotenv==1.0.1 PyYAML==6.0.2
mkdir bin
# A fake podman command that logs its arguments.
cat > bin/podman <<'PODMAN'
#!/bin/sh
echo "$*" >> calls.log
case "$*" in
--version*) echo "podman version 5.4.2" ;;
ps*) echo "[]" ;;
esac
PODMAN
chmod +x bin/podman
cat > compose.yaml <<'YAML'
name: shop
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 3
  api:
    image: nginx:1.27
    deploy:
      mode: replicated
      replicas: 3
YAML
PATH="$dir/bin:$PATH" PYTHONPATH=$dir/packages python3 -B -m podman_compose up --detach
sed -n 's/^create --name=\([a-z0-9_]*\).*/\1/p' calls.log | sort | tee created
test "$(paste -s -d ' ' created)" = "shop_api_1 shop_api_2 shop_api_3 shop_web_1"
