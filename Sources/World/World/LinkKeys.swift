import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRPC

extension LinkChange {
  /// The keys for all links, for exceptions, and for faults that change links.
  package static let keys = Section("How links behave.", LinkProfile.standard.everything) {
    Key(
      "transport", \.transport, .word,
      "With `stream`, messages arrive in order, and a loss or a partition resets the connection. With `datagram`, messages are independent of each other."
    )
    Key("latency", \.latency, .distribution, "The one-way latency of a message.")
    Key(
      "loss", \.loss, .percentage,
      "The share of messages that are lost. On a stream, each loss resets the connection.")
    Key("drop", \.drop, .percentage, "The share of messages that disappear without notice, even on a stream.")
    Key(
      "corruption", \.corruption, .percentage,
      "The share of messages that are discarded because a bit was flipped. On a stream, this resets the connection."
    )
    Key("duplication", \.duplication, .percentage, "The share of datagrams that arrive twice.")
    Key(
      "reordering", \.reordering, .percentage,
      "The share of datagrams that are delayed by `reorder_delay`, so that later ones overtake them.")
    Key("reorder_delay", \.reorderDelay, .distribution, "The additional delay of reordered datagrams.")
    Key("bandwidth", \.bandwidth, .bandwidth, "The bandwidth of each link, such as `10MB/s`.").otherwise(
      "unlimited")
    Key(
      "queue", \.queueLimit, .size(1...1 << 40),
      "The maximum size of the messages that wait for transmission on a link. Further ones are dropped. Only with `bandwidth`."
    )
    Key("setup", \.setup, .distribution, "The time that it takes to open a connection for a stream.")
      .page("reference/calls.md#a-connection")
    Key(
      "setup_timeout", \.setupTimeout, .positiveDuration,
      "How long a host tries to open a connection across a partition before it gives up. Only with `setup` or `setup_failure`."
    )
    Key("setup_failure", \.setupFailure, .percentage, "The share of attempts to open a connection that fail.")
    Key(
      "reconnect", \.reconnect, Backoff.keys(.ofConnections).format,
      "The backoff after failed attempts to open a connection. Only with `setup` or `setup_failure`."
    ).page("reference/calls.md#a-connection").listing(Backoff.keys(.ofConnections))
  }
}

extension LinkProfile {
  /// A change that turns any other profile into this one, except that it cannot remove a bandwidth limit.
  package var everything: LinkChange {
    LinkChange(
      transport: transport, latency: latency, loss: loss, drop: drop, corruption: corruption,
      duplication: duplication,
      reordering: reordering, reorderDelay: reorderDelay, bandwidth: bandwidth, queueLimit: queueLimit,
      setup: setup,
      setupTimeout: setupTimeout, setupFailure: setupFailure, reconnect: reconnect)
  }
}

// MARK: - Rules

extension LinkChange {
  package func refuseEmpty(_ fields: FieldReader) throws(ScenarioError) {
    guard self == LinkChange() else { return }
    throw ScenarioError(
      at: fields.place,
      "\(fields.name) changes nothing; expected at least one of \(alternatives(Self.keys.names))")
  }

  /// Rejects a change with settings that cannot apply to any of the links that it may affect: duplication and
  /// reordering on streams, connection setup for datagrams, settings for failed connections on streams that open at
  /// once, and a queue limit without a bandwidth.
  ///
  /// - Parameter profiles: the profiles of the links before the change; at least one.
  package func refuseContradiction(
    _ fields: FieldReader, over profiles: [LinkProfile]
  ) throws(ScenarioError) {
    let changed = profiles.map(applied)
    if changed.allSatisfy({ $0.transport == .stream }) {
      let shares = [
        ("duplication", changed.allSatisfy { !$0.duplication.isZero }),
        ("reordering", changed.allSatisfy { !$0.reordering.isZero }),
      ]
      for (key, present) in shares where present {
        throw ScenarioError(
          at: (fields.optional(key) ?? fields.optional("transport"))?.keyPlace ?? fields.place,
          "\(fields.name): \(key) on a stream link, which keeps order and delivers once; "
            + "expected 'transport: datagram' or \(key) of 0%")
      }
    }
    if let setup = fields.optional("setup") ?? fields.optional("setup_failure"),
      changed.allSatisfy({ $0.transport == .datagram })
    {
      throw setup.keyError("datagrams have no connection; expected 'transport: stream' beside it")
    }
    if let field = fields.optional("reconnect") ?? fields.optional("setup_timeout"),
      changed.allSatisfy(\.opensAtOnce)
    {
      throw field.keyError("streams open by themselves; expected 'setup' or 'setup_failure' beside it")
    }
    if let queue = fields.optional("queue"), changed.allSatisfy({ $0.bandwidth == nil }) {
      throw ScenarioError(at: queue.keyPlace, "\(queue.name) without a bandwidth; expected 'bandwidth' beside it")
    }
  }
}

// MARK: - Retries

extension Backoff {
  /// - Parameter usual: the defaults. The default of `max` is scaled with `initial`, so that their ratio stays the
  ///   same.
  package static func keys(_ usual: Backoff) -> Section<Backoff> {
    Section("An exponential backoff, with pauses that grow after each failure.", usual) {
      Key(
        "initial", \.initial, .duration(from: .microseconds(1)),
        "The length of the first pause, before `jitter` shortens it.")
      Key(
        "factor", \.factorThousandths, .thousandths(1_000, 100_000, "a number from 1 to 100"),
        "The factor by which pauses grow after each failure, from 1 to 100.")
      Key("max", \.longest, .positiveDuration, "The maximum length of a pause.")
      Key(
        "jitter", \.jitter, .percentage,
        "The random share of each pause. With `20%`, a pause is shortened by up to a fifth.")
    } check: { backoff, fields throws(ScenarioError) in
      try backoff.check(fields, usual)
    }
  }

  package mutating func check(_ fields: FieldReader, _ usual: Backoff) throws(ScenarioError) {
    let first = fields.optional("initial")
    let last = fields.optional("max")
    if last == nil {
      let relation = usual.longest.count / usual.initial.count
      let scaled = min(UInt128(initial.count) * UInt128(relation), UInt128(Units.longestDuration.count))
      longest = Nanoseconds(Int64(scaled))
    }
    guard initial > longest else { return }
    throw ScenarioError(
      at: (last ?? first)?.value.place ?? fields.place,
      "\(fields.name): the first pause, \(Units.text(initial)), is longer than the longest, \(Units.text(longest)); "
        + "expected 'initial' up to 'max'")
  }
}

extension CallPolicy {
  /// The keys for the retries of clients. `timeout` is that of the whole operation, all attempts included.
  package static func keys(within timeout: Nanoseconds) -> Section<CallPolicy> {
    Section("How clients retry operations.", CallPolicy(attemptTimeout: attemptTimeout(within: timeout))) {
      Key(
        "timeout", \.attemptTimeout, .duration(from: .microseconds(1)), "How long one attempt waits for its answer."
      )
      // A quarter of a very short operation is shorter than what may be written.
      .written { $0.attemptTimeout >= .microseconds(1) }
      .otherwise("a quarter of `workload.timeout`, at most `250ms`")
      Backoff.keys(.ofCalls).keys.map { $0.within(\.backoff) }
      Key("attempts", \.attempts, .integer(1...1_000_000), "The maximum number of attempts of one operation.")
        .otherwise("unlimited")
      Key(
        "repeat", \.repeats, .word,
        "Which operations are retried after a failed attempt: all (`always`), none (`never`), or those that cannot be applied twice (`safe`)."
      )
    } check: { policy, fields throws(ScenarioError) in
      if let field = fields.optional("timeout"), policy.attemptTimeout > timeout {
        throw field.mismatch(expected: "no more than the whole operation has, \(Units.text(timeout))")
      }
      try policy.backoff.check(fields, .ofCalls)
    }
  }
}

extension Format<Nanoseconds> {
  /// A duration of at least `least`. With shorter ones, retries could keep virtual time from advancing.
  fileprivate static func duration(from least: Nanoseconds) -> Format {
    positiveDuration.checked { time, field throws(ScenarioError) in
      if time < least { throw field.mismatch(expected: "at least \(Units.text(least))") }
    }
  }
}
