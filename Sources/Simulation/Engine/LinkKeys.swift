import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineRPC

extension LinkChange {
  /// The scenario keys for the default link settings, per-link overrides and link faults.
  package static let keys = Section("Link latency, bandwidth and failure settings.", LinkProfile.standard.asChange)
  {
    Key(
      "transport", \.transport, .word,
      "How a link delivers messages. With `stream`, they arrive in order, and a loss or a partition resets the "
        + "connection. With `datagram`, each message is delivered independently."
    )
    Key("latency", \.latency, .distribution, "The one-way latency of a message.")
    Key(
      "loss", \.loss, .percentage,
      "The percentage of messages that are lost. On a stream, each loss resets the connection.")
    Key("drop", \.drop, .percentage, "The percentage of messages that are dropped silently, even on a stream.")
    Key(
      "corruption", \.corruption, .percentage,
      "The percentage of messages that are discarded because a bit was flipped. On a stream, this resets the connection."
    )
    Key("duplication", \.duplication, .percentage, "The percentage of datagrams that arrive twice.")
    Key(
      "reordering", \.reordering, .percentage,
      "The percentage of datagrams that are delayed by `reorder_delay`, so that later ones overtake them.")
    Key("reorder_delay", \.reorderDelay, .distribution, "The additional delay of reordered datagrams.")
    Key("bandwidth", \.bandwidth, .bandwidth, "The bandwidth of each link, such as `10MB/s`.").otherwise(
      "unlimited")
    Key(
      "queue", \.queueLimit, .size(1...1 << 40),
      "The capacity of a link's send queue. Messages that do not fit are dropped. Requires `bandwidth`."
    )
    Key("setup", \.setup, .distribution, "The time to establish a stream connection.")
      .page("reference/world.md#connections")
    Key(
      "setup_timeout", \.setupTimeout, .positiveDuration,
      "The timeout for a connection attempt across a partition. Requires `setup` or `setup_failure`."
    )
    Key("setup_failure", \.setupFailure, .percentage, "The percentage of connection attempts that fail.")
    Key(
      "reconnect", \.reconnect, Backoff.reconnectKeys.format,
      "The backoff after failed connection attempts. Requires `setup` or `setup_failure`."
    ).page("reference/world.md#connections").listing(Backoff.reconnectKeys)
  }
}

extension LinkProfile {
  /// This profile expressed as a `LinkChange` that overrides every setting. As an exception, a profile with
  /// unlimited bandwidth leaves an existing bandwidth limit in place.
  package var asChange: LinkChange {
    LinkChange(
      transport: transport, latency: latency, loss: loss, drop: drop, corruption: corruption,
      duplication: duplication,
      reordering: reordering, reorderDelay: reorderDelay, bandwidth: bandwidth, queueLimit: queueLimit,
      setup: setup,
      setupTimeout: setupTimeout, setupFailure: setupFailure, reconnect: reconnect)
  }
}

// MARK: - Validation

extension LinkChange {
  package func rejectEmpty(_ fields: FieldReader) throws(ScenarioError) {
    guard self == LinkChange() else { return }
    throw ScenarioError(
      at: fields.location,
      "\(fields.name) changes nothing; expected at least one of \(alternatives(Self.keys.names))")
  }

  /// Rejects settings that cannot apply to any affected link:
  /// - duplication or reordering on streams
  /// - connection setup on datagram links
  /// - reconnect settings on streams that connect instantly
  /// - a queue limit without a bandwidth
  ///
  /// - Parameter profiles: the profiles of the links before the change; at least one.
  package func rejectContradiction(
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
          at: (fields.optional(key) ?? fields.optional("transport"))?.keyLocation ?? fields.location,
          "\(fields.name): \(key) is set on a stream link, which never reorders or duplicates messages; "
            + "use 'transport: datagram' or set \(key) to 0%")
      }
    }
    if let setup = fields.optional("setup") ?? fields.optional("setup_failure"),
      changed.allSatisfy({ $0.transport == .datagram })
    {
      throw setup.keyError("datagrams have no connection; expected 'transport: stream' as well")
    }
    if let field = fields.optional("reconnect") ?? fields.optional("setup_timeout"),
      changed.allSatisfy(\.connectsInstantly)
    {
      throw field.keyError("streams connect instantly by default; also set 'setup' or 'setup_failure'")
    }
    if let queue = fields.optional("queue"), changed.allSatisfy({ $0.bandwidth == nil }) {
      throw ScenarioError(at: queue.keyLocation, "\(queue.name) without a bandwidth; expected 'bandwidth' as well")
    }
  }
}

// MARK: - Retries

extension Backoff {
  /// The scenario keys for the range of the delays.
  @KeyList<Backoff>
  fileprivate static var delayKeys: [Key<Backoff>] {
    Key(
      "initial", \.initial, .duration(from: .microseconds(1)),
      "The delay before the first retry. Jitter may shorten it.")
    Key("max", \.longest, .positiveDuration, "The maximum delay between retries.")
  }

  fileprivate static let reconnectKeys = Section(
    "An exponential backoff, with delays that grow after each failure.", connectionDefault
  ) {
    delayKeys
  } check: { backoff, fields throws(ScenarioError) in
    try backoff.check(fields, .connectionDefault)
  }

  /// Rejects an initial delay above the maximum. If `max` is omitted, it scales with `initial` to preserve their
  /// default ratio.
  fileprivate mutating func check(_ fields: FieldReader, _ defaults: Backoff) throws(ScenarioError) {
    let first = fields.optional("initial")
    let last = fields.optional("max")
    if last == nil {
      let relation = defaults.longest.count / defaults.initial.count
      let scaled = min(UInt128(initial.count) * UInt128(relation), UInt128(Units.maxDuration.count))
      longest = Nanoseconds(Int64(scaled))
    }
    guard initial > longest else { return }
    throw ScenarioError(
      at: (last ?? first)?.value.location ?? fields.location,
      "\(fields.name): the initial delay, \(Units.text(initial)), exceeds the maximum, \(Units.text(longest)); "
        + "expected 'initial' to be at most 'max'")
  }
}

extension CallPolicy {
  /// Returns the scenario keys for client retries. `timeout` covers the whole operation, including all attempts.
  package static func keys(within timeout: Nanoseconds) -> Section<CallPolicy> {
    Section("The clients' retry policy.", CallPolicy(attemptTimeout: attemptTimeout(within: timeout))) {
      Key(
        "timeout", \.attemptTimeout, .duration(from: .microseconds(1)),
        "The timeout for each attempt of a client operation."
      )
      // With a very short operation timeout, the default is below the minimum that the parser accepts.
      .written { $0.attemptTimeout >= .microseconds(1) }
      .otherwise("a quarter of `workload.timeout`, at most `250ms`")
      Backoff.delayKeys.map { $0.within(\.backoff) }
      Key(
        "factor", \.backoff.factorThousandths, .thousandths(1_000, 100_000, "a number from 1 to 100"),
        "The factor by which the retry delay grows after each failure, from 1 to 100.")
      Key(
        "jitter", \.backoff.jitter, .percentage,
        "The maximum percentage by which each retry delay is randomly shortened.")
      Key(
        "repeat", \.repeats, .word,
        "Which operations are retried after a failed attempt: all (`always`), none (`never`), or only "
          + "operations that a retry cannot apply twice (`safe`)."
      )
    } check: { policy, fields throws(ScenarioError) in
      if let field = fields.optional("timeout"), policy.attemptTimeout > timeout {
        throw field.mismatch(expected: "at most the operation timeout, \(Units.text(timeout))")
      }
      try policy.backoff.check(fields, .callDefault)
    }
  }
}

extension Format<Nanoseconds> {
  /// The format of a duration of at least `minimum`. A minimum is needed because very short retry intervals could
  /// keep virtual time from advancing.
  fileprivate static func duration(from minimum: Nanoseconds) -> Format {
    positiveDuration.checked { time, field throws(ScenarioError) in
      if time < minimum { throw field.mismatch(expected: "at least \(Units.text(minimum))") }
    }
  }
}
