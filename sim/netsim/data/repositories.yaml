# Naming conventions of repositories. Patterns are regular expressions that match a whole name.
# Source: public repositories that deploy to Swarm. Confidence: inferred.

# What marks the top of a checkout. The second list is for an archive without version control.
root_markers:
  - [.git, .hg, .github, .gitlab-ci.yml]
  - [.gitignore, .dockerignore]
skipped_folders: '\.(?!docker|ci$|deploy|infra|build|github|gitea|forgejo|circleci|woodpecker).*|node_modules|vendor|third[-_]party|venv|site-packages|__pycache__|tests?|testdata|fixtures|e2e|examples?'
# A stack file in such a directory belongs to the application above it.
deployment_folders: '(.*[-_.])?(deploy\w*|docker\w*|swarm|stacks?|compose|infra\w*|(dev)?ops|ci|cd|cicd|prod|production|staging|env\w*|config|scripts|ansible|portainer|containers?|build|hosting|provisioning|orchestration|install|setup)([-_.].*)?'

dockerfiles: '(?!.*\.(dockerignore|md|txt|bak|old|orig|j2|py|go|[jt]s|sh|ya?ml)$)(.*[-_.])?(docker|container)file.*'
build_files: '.*\.(ya?ml|sh|bash|mk)|(gnu)?makefile|justfile|build|deploy|release|publish'
# The inputs of CI actions, and the flags of docker build and its relatives.
build_inputs:
  images: '(docker[-_]?)?(tags?|images?|repo|repository)([-_]?(name|tags?))?|name'
  file: '(docker|container)?[-_]?files?([-_]?path)?'
  context: '(docker|build)?[-_]?context([-_]?(path|dir))?|directory|workdir'
  target: '(build[-_])?target'
  arguments: 'build[-_]?args'
build_flags: {-t: images, --tag: images, --destination: images, --image: images, -f: file,
  --file: file, --dockerfile: file, --context: context, --target: target, --build-arg: arguments}
build_switches: [--push, --load, --pull, --no-cache, --rm, --force-rm, -q, --quiet, --squash, --compress]
# {} is the name of the repository.
ci_variables:
  github.repository: "owner/{}"
  github.event.repository.name: "{}"
  github.workspace: .
  GITHUB_REPOSITORY: "owner/{}"
  CI_REGISTRY_IMAGE: "owner/{}"
  CI_PROJECT_NAME: "{}"
  CI_PROJECT_DIR: .

# Words in the names of images, variables, Dockerfiles, stages and directories.
filler_words: 'docker(files?)?|container(s|file)?|images?|img|tag|name|latest|src|apps|packages|services?|svc|deploy\w*|infra\w*|compose|build|ops|v?\d+'
production_words: 'prod|production|prd|release|swarm|live'
development_words: 'dev|devel|develop|development|local|tests?|testing|debug|e2e|ci|staging'
synonyms:
  - [api, backend, back, server]
  - [frontend, front, client, ui, web, webapp]
  - [nginx, proxy]
application_names: '(.*[-_])?(app|web|api|backend|frontend|server|site|website|php|django|rails|bot)'
# Official images that data/software does not name.
official_images: 'alpine|busybox|debian|ubuntu|docker|bash|php|ruby|golang|httpd|ghost|openjdk|eclipse-\w+'
private_registries: '(?!(ghcr|quay|gcr|lscr|docker)\.io|docker\.|mcr\.|public\.|registry\.k8s|cr\.).*[.:].*|localhost'
# What an image runs that is built on one of these, if its command shows nothing else. The patterns
# match a part of the reference. The `images` in data/software apply after them.
base_images:
  'frankenphp': php
  'php.*apache(?<!fpm-apache)': mod-php
  'php.*fpm|php-nginx|nginx-php': php-fpm
  'uvicorn-gunicorn|meinheld-gunicorn': gunicorn
  'uwsgi-nginx': uwsgi
  'dotnet|aspnet': dotnet
  'nodejs': node
  'jdk|jre|/java|^(maven|gradle)\b': jvm
  '/python|astral-sh/uv|conda': python
  '^php\b': php
  'nginx(?!.*exporter)': nginx
  '(^|/)rust\b|cargo-chef|muslrust': rust
  '(^|/)(elixir|erlang)\b': beam
# A stage with one of these programs supplies the executable of an image without a runtime.
compiled_programs: [go, rust, dotnet, beam, jvm, bun, deno]
# The container paths of copied files that count as configuration.
copied_config: '.*/(etc|conf)/.*|.*(\.(conf|cfg|cnf|template)|Caddyfile)'
