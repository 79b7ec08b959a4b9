# Naming conventions of repositories. Patterns are regular expressions that match a whole name.
# Source: public repositories that deploy to Swarm. Confidence: inferred.

# What marks the top of a checkout. The second list is for an archive without version control.
root_markers:
  - [.git, .hg, .github, .gitlab-ci.yml]
  - [.gitignore, .dockerignore]
skipped_folders: '\.(?!docker|ci$|deploy|infra|build|github|gitea|forgejo|circleci|woodpecker).*|node_modules|vendor|third[-_]party|venv|site-packages|__pycache__|tests?|testdata|fixtures|e2e|examples?'
# A stack file in such a directory belongs to the application above it.
deployment_folders: '(.*[-_.])?(deploy\w*|docker\w*|swarm|stacks?|compose|infra\w*|(dev)?ops|ci|cd|cicd|prod|production|staging|env\w*|config|scripts|ansible|portainer|containers?|build|hosting|provisioning|orchestration|install|setup)([-_.].*)?'
