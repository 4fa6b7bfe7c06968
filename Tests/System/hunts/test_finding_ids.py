import sys

import pytest
from support import ROOT, succeed


@pytest.mark.bugs
def test_no_finding_id_depends_on_the_wording_of_a_message(executable):
    patterns = "failing/*", "papers/unsolved/*", "servers/workloads/etcd-lock", "servers/workloads/etcd-watch"
    scenarios = sorted(path for pattern in patterns for path in ROOT.glob(f"scenarios/{pattern}.yaml"))
    succeed(sys.executable, "Tests/System/hunts/reworded.py", executable, *scenarios)
