# The findings of Faultline. To keep a finding from failing the job, set `status: accepted` and add a `reason`.
# The keys after `summary` let Faultline check whether the finding is fixed.
findings:
  - id: "lost-write"
    scenario: "stale"
    status: open
    summary: "failed: linearizability violated: c3 read k1 and got nothing, but a value had already been written; possible values were 33, 36"
    nearby: {runs: 12, failures: 4}
    schedule: {faults: ["{id: 1, at: 955400us, for: 4100us, power: [n1, n2, n3]}"], environment: 16492878496983338334, seed: 1}
