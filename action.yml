name: Faultline
description: Runs scenarios or hunts for failures, posts a summary of the hunt, and uploads the HTML reports and a JUnit report.
inputs:
  scenario:
    description: A scenario, a directory of scenarios, or a Compose file.
    required: true
  wheel:
    description: The path or URL of the wheel built by `scripts/package`.
    required: true
  hunt:
    description: How long to fuzz fault schedules, such as 5m, including shrinking. Without it, the scenario runs with its own faults.
    default: ''
  arguments:
    description: Additional arguments, such as `--seeds 1..100`.
    default: ''
  name:
    description: The name of the artifact and of the cache. Each use in a workflow needs its own.
    default: faultline
runs:
  using: composite
  steps:
    - name: Prepare the runner
      id: prepare
      shell: bash
      env:
        WHEEL: ${{ inputs.wheel }}
        OUT: results/${{ inputs.name }}
      run: |
        # The cache and the upload would follow a symlink in the checkout to any file of the runner.
        if [ "$(realpath -m "$OUT")" != "$(realpath -ms "$OUT")" ] || [ -n "$(find "$OUT" -type l 2>/dev/null)" ]; then
          echo "error: the path $OUT has or contains a symlink; remove it" >&2
          exit 74
        fi
        as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }
        if ! hash skopeo umoci 2>/dev/null; then
          as_root apt-get update -qq
          as_root apt-get install -y -qq --no-install-recommends skopeo umoci python3-venv
        fi
        python3 -m venv "$RUNNER_TEMP/faultline"
        # WHEEL is unquoted because it may be a glob.
        "$RUNNER_TEMP/faultline/bin/pip" install --quiet $WHEEL
        if ! "$RUNNER_TEMP/faultline/bin/faultline" doctor; then
          as_root sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0
          "$RUNNER_TEMP/faultline/bin/faultline" doctor
        fi
    - if: inputs.hunt
      id: corpus
      uses: actions/cache/restore@v4
      with:
        path: results/${{ inputs.name }}/results.sqlite
        key: ${{ inputs.name }}-corpus-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: ${{ inputs.name }}-corpus-
    - name: Run Faultline
      shell: bash
      env:
        SCENARIO: ${{ inputs.scenario }}
        HUNT: ${{ inputs.hunt }}
        ARGUMENTS: ${{ inputs.arguments }}
        OUT: results/${{ inputs.name }}
      run: |
        if [ -n "$HUNT" ]; then verb=(hunt --for "$HUNT"); else verb=(run --artifacts failures); fi
        rm -f "$OUT/summary.md"
        read -ra arguments <<<"$ARGUMENTS"
        PATH=$RUNNER_TEMP/faultline/bin:$PATH faultline "${verb[@]}" "$SCENARIO" --out "$OUT" --junit "$OUT/junit.xml" "${arguments[@]}"
    - name: Post the summary
      if: always() && inputs.hunt && steps.prepare.outcome == 'success'
      shell: bash
      env:
        OUT: results/${{ inputs.name }}
      run: if [ -f "$OUT/summary.md" ]; then cat "$OUT/summary.md" >>"$GITHUB_STEP_SUMMARY"; fi
    # Save the corpus and the findings, so that the next hunt rechecks them first.
    - if: always() && steps.corpus.outputs.cache-primary-key
      uses: actions/cache/save@v4
      with:
        path: results/${{ inputs.name }}/results.sqlite
        key: ${{ steps.corpus.outputs.cache-primary-key }}
    - if: always() && steps.prepare.outcome == 'success'
      uses: actions/upload-artifact@v4
      with:
        name: ${{ inputs.name }}
        path: results/${{ inputs.name }}
