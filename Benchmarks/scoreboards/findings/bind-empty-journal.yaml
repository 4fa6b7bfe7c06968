name: bind-empty-journal
extends: ../../../Tests/Fixtures/Scenarios/servers/others/bind.yaml
description: BIND fails to load a zone after being killed while creating the zone's journal.
requires: {apt: [bind9, bind9-dnsutils]}
expected_verdict: {violation: recovers, message: no operation succeeded}
faults: [{at: 1ms, when: {after: create, path: test.zone.jnl}, for: 100ms, crash: n1}]
