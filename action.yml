name: netsim
description: >-
  Simulate a Docker Swarm scenario, stack file or sweep and check its thresholds. Writes a job
  summary, annotations and SARIF, and can comment on a pull request with a comparison to its base.
inputs:
  scenario:
    description: Path of the scenario, or of a stack file such as docker-stack.yml.
    default: ""
  sweep:
    description: Path of a sweep file, instead of a scenario. It takes no baseline or base.
    default: ""
  fail-on:
    description: Whether a sweep fails the step if "any" point fails, or only if "all" do.
    default: any
  out:
    description: Directory for report.html, result.json, CSV tables, junit.xml and netsim.sarif.
    default: netsim-out
  baseline:
    description: Path of an earlier result.json, for thresholds that refer to a baseline.
    default: ""
  base:
    description: >-
      A commit or branch to compare with, such as the base of a pull request. A regression fails
      the step, and a comparison that decides nothing is inconclusive. The commit must be in the
      checkout (fetch-depth: 0).
    default: ""
  token:
    description: >-
      A token with the permission "pull-requests: write". If this and base are set, the comparison
      is also posted as a comment on the pull request.
    default: ""
  thresholds:
    description: Thresholds for a scenario or stack file, one per line. They replace its own.
    default: ""
  arguments:
    description: >-
      Additional options for netsim run or sweep, such as "--precision 5% --max-time 10m", on any
      number of lines. Quotes group words, as in a shell.
    default: ""
  allow-inconclusive:
    description: If "true", an inconclusive result (exit code 98) does not fail the step.
    default: "false"
  python-version:
    description: The Python version to install.
    default: "3.12"
outputs:
  exit-code:
    description: >-
      The exit code: 0 (pass), 98 (inconclusive), 99 (a threshold failed or a metric regressed),
      3 (invalid input) or 4 (a hard limit is exceeded).
    value: ${{ steps.simulate.outputs.exit-code }}
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with:
        python-version: ${{ inputs.python-version }}
    - name: Install netsim
      shell: bash
      run: python -m pip install --quiet "${GITHUB_ACTION_PATH}[openmetrics]"
    - name: Locate the cache
      id: cache
      shell: bash
      run: |
        python -c 'from netsim.core.cache_dir import get_cache_root; print(f"dir={get_cache_root()}")' \
          >> "$GITHUB_OUTPUT"
    - name: Restore earlier runs
      uses: actions/cache@v5
      with:
        path: ${{ steps.cache.outputs.dir }}/runs # Only data. The folders next to it hold machine code.
        key: netsim-runs-${{ runner.os }}-${{ github.job }}-${{ github.sha }}
        restore-keys: netsim-runs-${{ runner.os }}-${{ github.job }}-
    - name: Simulate
      id: simulate
      shell: bash
      env:
        NETSIM_SCENARIO: ${{ inputs.scenario }}
        NETSIM_SWEEP: ${{ inputs.sweep }}
        NETSIM_FAIL_ON: ${{ inputs.fail-on }}
        NETSIM_OUT: ${{ inputs.out }}
        NETSIM_BASELINE: ${{ inputs.baseline }}
        NETSIM_THRESHOLDS: ${{ inputs.thresholds }}
        NETSIM_ARGUMENTS: ${{ inputs.arguments }}
        NETSIM_ALLOW_INCONCLUSIVE: ${{ inputs.allow-inconclusive }}
        NETSIM_BASE: ${{ inputs.base }}
      run: |
        refuse() {
          echo "::error::$1"
          printf '## netsim\n\n**ERROR** %s\n' "$1" >> "${GITHUB_STEP_SUMMARY:-/dev/null}"
          echo "exit-code=2" >> "$GITHUB_OUTPUT"
          exit 2
        }
        # A runner may keep its workspace, and not every command below writes all of these.
        for name in junit.xml netsim.sarif change.md; do
          if grep -qs netsim "$NETSIM_OUT/$name"; then mv -f "$NETSIM_OUT/$name"{,.previous}; fi
        done
        # Split as a shell does, but expand and run nothing.
        words=$(mktemp)
        python -I - > "$words" <<'END' || refuse "The input arguments has an unclosed quote."
        import os, re, shlex, sys
        text = re.sub(r"(?m)^\s*#.*|\\$", "", os.environ["NETSIM_ARGUMENTS"])
        sys.stdout.buffer.write("".join(word + "\0" for word in shlex.split(text)).encode())
        END
        extra_args=()
        while IFS= read -r -d '' word; do extra_args+=("$word"); done < "$words"
        rm "$words"
        if [ -n "$NETSIM_BASELINE" ]; then extra_args+=(--baseline "$NETSIM_BASELINE"); fi
        while read -r threshold; do
          if [ -n "$threshold" ]; then extra_args+=(--threshold "$threshold"); fi
        done <<< "$NETSIM_THRESHOLDS"
        code=0
        if [ -z "$NETSIM_SWEEP" ] && [ -n "$NETSIM_SCENARIO" ]; then
          netsim run "$NETSIM_SCENARIO" --out "$NETSIM_OUT" --sarif "$NETSIM_OUT/netsim.sarif" \
            "${extra_args[@]}" || code=$?
        elif [ -n "$NETSIM_SWEEP" ] && [ -z "$NETSIM_SCENARIO$NETSIM_BASE$NETSIM_BASELINE" ]; then
          netsim sweep "$NETSIM_SWEEP" --out "$NETSIM_OUT" --fail-on "$NETSIM_FAIL_ON" \
            "${extra_args[@]}" || code=$?
        else
          refuse "Set either scenario, or sweep without base and baseline."
        fi
        compare_with_base() {
          if ! git worktree add --quiet --detach "$1" "$NETSIM_BASE"; then
            refuse "The base is not in the checkout. Use fetch-depth: 0."
          fi
          # The file may have had another name. Git gives paths from the root of the repository.
          local path before status old new shared_args=() compare_code=0
          path=$(git -C "$(dirname "$NETSIM_SCENARIO")" rev-parse --show-prefix)$(basename "$NETSIM_SCENARIO")
          before=$path
          while IFS= read -r -d '' status && IFS= read -r -d '' old && IFS= read -r -d '' new; do
            if [ "$new" = "$path" ]; then before=$old; fi
          done < <(git diff -z --name-status --find-renames=30% --diff-filter=R "$NETSIM_BASE" --)
          # The result has the other options.
          local where=" (--jobs|-j)[ =]?([0-9]+) "
          if [[ " ${extra_args[*]} " =~ $where ]]; then shared_args+=(--jobs "${BASH_REMATCH[2]}"); fi
          if [[ " ${extra_args[*]} " == *" --no-cache "* ]]; then shared_args+=(--no-cache); fi
          GITHUB_STEP_SUMMARY= netsim compare "$1/$before" "$NETSIM_SCENARIO" --like "$NETSIM_OUT" \
            --fail-on regression --summary "$NETSIM_OUT/change.md" "${shared_args[@]}" || compare_code=$?
          git worktree remove --force "$1"
          if [ "$compare_code" = 3 ]; then
            local text="Nothing could be compared: in the base, the file is missing or invalid."
            echo "::warning::$text"
            printf '## netsim compare\n\n**INCONCLUSIVE** %s\n' "$text" > "$NETSIM_OUT/change.md"
            compare_code=98
          fi
          cat "$NETSIM_OUT/change.md" >> "${GITHUB_STEP_SUMMARY:-/dev/null}"
          return "$compare_code"
        }
        # A run without a result has nothing to compare, and its exit code says why.
        if [ -n "$NETSIM_BASE" ] && [[ "$code" =~ ^(0|98|99)$ && -f "$NETSIM_OUT/result.json" ]]; then
          compare_code=0
          compare_with_base "$(mktemp -d)/tree" || compare_code=$?
          if [ "$compare_code" != 0 ] && [ "$code" != 99 ]; then code=$compare_code; fi
        fi
        echo "exit-code=$code" >> "$GITHUB_OUTPUT"
        if [ "$code" = 98 ] && [ "$NETSIM_ALLOW_INCONCLUSIVE" = true ]; then exit 0; fi
        exit "$code"
    - name: Comment on the pull request
      if: ${{ always() && inputs.base != '' && inputs.token != '' && github.event_name == 'pull_request' }}
      shell: bash
      env:
        GH_TOKEN: ${{ inputs.token }}
        NETSIM_OUT: ${{ inputs.out }}
        NETSIM_SCENARIO: ${{ inputs.scenario }}
        PR_NUMBER: ${{ github.event.number }}
      run: |
        [ -f "$NETSIM_OUT/change.md" ] || exit 0
        # Other workflows comment under the same name, so a marker identifies this one's comment.
        marker="<!-- netsim $(printf %s "$NETSIM_SCENARIO" | git hash-object --stdin) -->"
        body=$(mktemp)
        { echo "$marker"; cat "$NETSIM_OUT/change.md"; } > "$body"
        issues="repos/$GITHUB_REPOSITORY/issues"
        post() {
          local own
          own=$(gh api --paginate "$issues/$PR_NUMBER/comments" \
            --jq ".[] | select(.body | startswith(\"$marker\")) | .id") || return
          if [ -n "$own" ]; then
            gh api --silent --method PATCH "$issues/comments/${own##*$'\n'}" --field "body=@$body"
          else
            gh api --silent --method POST "$issues/$PR_NUMBER/comments" --field "body=@$body"
          fi
        }
        post || echo "::warning::The comparison could not be posted. A fork's token is read-only."
