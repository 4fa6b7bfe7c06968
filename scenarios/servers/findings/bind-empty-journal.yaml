# Debian packages: bind9 bind9-dnsutils
name: bind-empty-journal
extends: ../others/bind.yaml
description: BIND does not load a zone again if it was killed while it created the zone's journal.
faults: [{at: 1ms, when: {after: create, path: test.zone.jnl}, for: 100ms, crash: n1}]
