# The held-out bugs. README.md explains the keys. This file is not a scenario.
systems:
  - name: pysyncobj-0.3.7
    hunt:
      - unseen/pysyncobj-invariants
      - cluster.server.environment.VERSION=0.3.7
      - 'expect=[safety, linearizable, {eventually: {command: bash /scenario/admin.sh members, within: 30s}}, {agree: {value: checksum, for_each: applied}}]'
    bugs:
      - name: pysyncobj-131
        report: https://github.com/bakwc/PySyncObj/pull/131
        description: A node that receives the entry that adds it to the cluster becomes its own partner.
        pattern: counts 4 members
        control: [0.3.8, cluster.server.environment.VERSION=0.3.8]
        reproduced: true
      - name: pysyncobj-133
        report: https://github.com/bakwc/PySyncObj/issues/133
        description: A restarted node ignores the membership changes in its journal, and keeps those of its snapshot.
        pattern: counts [12] members.*\b(crash|stop|restart|upgrade|signal)
        control: [0.3.8, cluster.server.environment.VERSION=0.3.8]
        reproduced: true

  - name: pysyncobj-0.3.11
    hunt:
      - unseen/pysyncobj-invariants
      - cluster.server.environment.VERSION=0.3.11
      - 'expect=[safety, linearizable, {agree: {value: checksum, for_each: applied}}, {monotonic: {value: matched}}]'
    bugs:
      - name: pysyncobj-167
        report: https://github.com/bakwc/PySyncObj/issues/167
        description: Responses to entries that were sent twice lower the leader's match index.
        invariant: The value `matched` falls.
        invariant_pattern: “matched” fell
        control: [0.3.12, cluster.server.environment.VERSION=0.3.12]
        reproduced: values
      - name: pysyncobj-169
        report: https://github.com/bakwc/PySyncObj/issues/169
        description: A leader commits entries of older terms by counting replicas.
        pattern: ^(?!.*\b(crash|stop|restart|upgrade|signal)).*linearizability violated
        invariant: Two nodes have different checksums for one applied index, and no node has restarted.
        invariant_pattern: ^(?!.*\b(crash|stop|restart|upgrade|signal)).*“checksum” differs
        condition: The leader changed at least three times, and the shrunk finding has no membership change.
        control: [0.3.12, cluster.server.environment.VERSION=0.3.12]
        reproduced: false

  - name: pysyncobj-0.3.14
    hunt:
      - unseen/pysyncobj-invariants
      - cluster.server.environment.VERSION=0.3.14
      - 'expect=[safety, linearizable, {agree: {value: checksum, for_each: applied}}]'
    bugs:
      - name: pysyncobj-194
        report: https://github.com/bakwc/PySyncObj/pull/194
        description: An assertion fails when the response to a forwarded command names an index that is already applied.
        pattern: process-runs.*(AssertionError|assert idx >)
        control: [0.3.15, cluster.server.environment.VERSION=0.3.15]
        reproduced: false

  - name: pysyncobj-0.3.15
    hunt: [unseen/pysyncobj-invariants, cluster.server.environment.VERSION=0.3.15]
    bugs:
      - name: pysyncobj-201
        report: https://github.com/bakwc/PySyncObj/issues/201
        description: The term and the vote are not stored, so an outdated node can overwrite committed entries after restarts.
        pattern: linearizability violated.*\b(crash|stop|restart|upgrade|signal)
        invariant: After a restart, the term falls, a term has two leaders, or the checksums differ.
        invariant_pattern: (“term” fell|has two leaders|“checksum” differs).*\b(crash|stop|restart|upgrade|signal)
        control: [0.3.16, cluster.server.environment.VERSION=0.3.16]
        reproduced: true

  - name: raftos
    hunt: [unseen/raftos-invariants, 'expect=[safety, linearizable, {monotonic: {value: matched}}]']
    bugs:
      - name: raftos-25
        report: https://github.com/zhebrak/raftos/issues/25
        description: A delayed response lowers the leader's match index.
        invariant: The value `matched` falls.
        invariant_pattern: “matched” fell
        reproduced: values
      - name: raftos-27
        report: https://github.com/zhebrak/raftos/issues/27
        description: The rejection of an outdated term has no request ID, and the leader raises a KeyError.
        pattern: KeyError\(.request_id.\)
        reproduced: true

  - name: raftos-lenient
    hunt:
      - unseen/raftos-invariants
      - cluster.server.environment.ON_EXCEPTION=log
      - expect=[safety, linearizable, consensus]
    bugs:
      - name: raftos-26
        report: https://github.com/zhebrak/raftos/issues/26
        description: A follower that receives a delayed request erases matching entries, even committed ones.
        pattern: linearizability violated|message storm
        invariant: The commit index of a follower falls without a restart, or the checksums differ.
        invariant_pattern: monotonic violated.*“commit” fell|“checksum” differs
        condition: Before the failure, the output shows a commit index that falls without a restart, or an IndexError.
        reproduced: true
      - name: raftos-30
        report: https://github.com/zhebrak/raftos/pull/30
        description: A leader stops at the first uncommitted entry of an older term, and never commits again.
        pattern: service-recovers violated.*timed out
        condition: At the end of the output, a node is the leader and its commit index does not advance.
        reproduced: true

  - name: libraft
    hunt: [unseen/libraft-invariants]
    bugs:
      - name: libraft-220
        report: https://github.com/canonical/raft/issues/220
        description: A leader commits entries of older terms by counting replicas.
        pattern: ^(?!.*\b(power|damage|wipe|io_error|full|failure)\b).*(libraft shut down|linearizability violated)
        invariant: Two nodes have different checksums for one applied index.
        invariant_pattern: “checksum” differs
        condition: The shrunk finding has no membership change, disk error or power loss, and three leader changes.
        reproduced: true
      - name: libraft-250
        report: https://github.com/canonical/raft/issues/250
        description: A node crashes when it rolls back a membership change and the previous configuration is compacted.
        pattern: segmentation fault as follower with a leader, with 0 members
        reproduced: true
      - name: libraft-339
        report: https://github.com/canonical/raft/issues/339
        description: A node crashes if it is no longer a follower when it finishes installing a snapshot.
        pattern: segmentation fault as (candidate|leader)
        note: The fix, pull request 342, is one of the sources of the mutant D26.
        reproduced: true
      - name: libraft-350
        report: https://github.com/canonical/raft/issues/350
        description: A follower crashes if it knows no leader when a write of entries completes.
        pattern: segmentation fault as follower without a leader, with [1-9]
        reproduced: true
      - name: libraft-372
        report: https://github.com/canonical/raft/issues/372
        description: A truncation during a snapshot is never carried out, and the node later cannot load its segments.
        pattern: ^(?!.*\b(power|damage|wipe|io_error|full|failure)\b).*closed segment .* is past last snapshot
        reproduced: false
      - name: libraft-429
        report: https://github.com/canonical/raft/pull/429
        description: A candidate campaigns with unwritten entries but without their configuration, so a term has two leaders.
        pattern: (libraft shut down|linearizability violated).*admin.sh (standby|remove)
        invariant: A term has two leaders.
        invariant_pattern: has two leaders
        condition: The shrunk finding has a membership change, and its output shows two leaders in one term.
        reproduced: false

  - name: redis-cluster-7.0.4
    hunt: [unseen/redis-cluster-invariants, cluster.server.environment.VERSION=7.0.4, cluster.server.environment.NEW_VERSION=7.0.4]
    bugs:
      - name: redis-11263
        report: https://github.com/redis/redis/pull/11263
        description: An assertion fails on a node that is a replica of its own replica.
        pattern: n != myself|redis-server died of SIG
        condition: The output has the failed assertion `n != myself`.
        control: [7.0.12, cluster.server.environment.VERSION=7.0.12, cluster.server.environment.NEW_VERSION=7.0.12]
        reproduced: false

  - name: redis-cluster-7.0.12
    hunt: [unseen/redis-cluster-invariants, cluster.server.environment.VERSION=7.0.12, cluster.server.environment.NEW_VERSION=7.0.12]
    bugs:
      - name: redis-11084
        report: https://github.com/redis/redis/pull/11084
        description: A primary that loses a slot deletes its keys, but does not replicate the deletions.
        pattern: has other data than its primary.*(reshard|move)\.sh
        control: &fixed [7.2.3, cluster.server.environment.VERSION=7.2.3, cluster.server.environment.NEW_VERSION=7.2.3]
        reproduced: true
        needs: an action that moves a slot during a partition
      - name: redis-12344
        report: https://github.com/redis/redis/pull/12344
        description: A node that missed a slot migration reverts it, and the slot goes missing.
        pattern: (disagree about the owners|a slot has no owner).*(reshard|move)\.sh
        control: *fixed
        reproduced: true
        needs: an action that moves a slot during a partition

  - name: redis-cluster-upgrade
    hunt: [unseen/redis-cluster-invariants, cluster.server.environment.VERSION=7.0.12, cluster.server.environment.NEW_VERSION=7.2.3]
    bugs:
      - name: redis-12761
        report: https://github.com/redis/redis/issues/12761
        description: During an upgrade from 7.0, a node saves inconsistent shard IDs and then cannot restart.
        pattern: corrupted cluster config file.*shard-id=
        control: [7.2.11, cluster.server.environment.NEW_VERSION=7.2.11]
        reproduced: true
