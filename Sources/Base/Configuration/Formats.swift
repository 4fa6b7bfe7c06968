import FaultlinePrimitives

// Formats for quantities, keywords and lists. Their error messages state the accepted values.

extension Format where Value: FixedWidthInteger & Sendable {
  package static func integer(_ bounds: ClosedRange<Value>) -> Format {
    @Sendable func schema() -> SchemaValue {
      var schema: SchemaValue = ["type": "integer", "minimum": .number(Int(bounds.lowerBound))]
      if let maximum = Int(exactly: bounds.upperBound) { schema.append("maximum", .number(maximum)) }
      return schema
    }
    return Format(
      read: { field throws(ScenarioError) in
        Value(try field.integer(in: UInt64(bounds.lowerBound)...UInt64(bounds.upperBound)))
      },
      write: { .number($0) }, schema: schema())
  }

  /// A size in bytes, such as 64kB.
  package static func size(_ bounds: ClosedRange<UInt64>) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        Value(
          try field.quantity("a size such as 64KiB") { text throws(QuantityError) in
            try Units.size(text, in: bounds)
          })
      },
      write: { .plain(Units.sizeText(UInt64($0))) }, schema: ScenarioSchema.reference("size"))
  }

  /// A percentage, stored as a fixed-point integer. If `decimals` is 4, the integer is in parts per million.
  package static func parts(decimals: Int, _ bounds: ClosedRange<UInt64>, _ expected: String) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let parts = try field.quantity(expected) { text throws(QuantityError) in
          try Units.parts(text, decimals: decimals)
        }
        guard bounds.contains(parts) else { throw field.mismatch(expected: expected) }
        return Value(parts)
      },
      write: { .plain(Units.decimalText(UInt64($0), scale: decimals) + "%") },
      schema: ScenarioSchema.reference("percentage"))
  }

  /// A percentage from 1 % to 99 %, stored in parts per million.
  package static var threshold: Format { parts(decimals: 4, 10_000...990_000, "a percentage from 1% to 99%") }

  /// A unitless number, stored in thousandths. `minimum` and `maximum` are also in thousandths.
  package static func thousandths(_ minimum: UInt64, _ maximum: UInt64, _ expected: String) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let value = try field.quantity("a number such as 1.6") { text throws(QuantityError) in
          try Units.thousandths(text, upTo: maximum)
        }
        guard value >= minimum else { throw field.mismatch(expected: expected) }
        return Value(value)
      },
      write: { .plain(Units.decimalText(UInt64($0), scale: 3)) },
      schema: [
        "type": "number", "minimum": .number(Int(minimum / 1_000)), "maximum": .number(Int(maximum / 1_000)),
      ])
  }
}

extension Format<Int64> {
  /// The format of a clock drift rate or drift bound. It is written as a percentage and stored in parts per
  /// million.
  package static let clockError = parts(decimals: 4, 0...500_000, "a percentage from 0% to 50%, such as 0.1%")
}

extension Format<UInt64> {
  /// A rate in thousandths of an operation per second.
  package static let rate = Format(
    read: { field throws(ScenarioError) in try field.quantity("a rate such as 20/s", Units.rate) },
    write: { .plain(Units.decimalText($0, scale: 3) + "/s") }, schema: ScenarioSchema.reference("rate"))

  /// A bandwidth in bytes per second.
  package static let bandwidth = Format(
    read: { field throws(ScenarioError) in try field.quantity("a bandwidth such as 10MB/s", Units.bandwidth) },
    write: { .plain(Units.bandwidthText($0)) }, schema: ScenarioSchema.reference("bandwidth"))
}

extension Format<Nanoseconds> {
  package static let duration = Format(
    read: { field throws(ScenarioError) in try field.duration() }, write: Tree.duration,
    schema: ScenarioSchema.reference("duration"))

  package static let positiveDuration = Format(
    read: { field throws(ScenarioError) in try field.positiveDuration() }, write: Tree.duration,
    schema: ScenarioSchema.reference("duration"))

  package static func duration(_ bounds: ClosedRange<Nanoseconds>) -> Format {
    (bounds.contains(.zero) ? duration : positiveDuration).checked { time, field throws(ScenarioError) in
      guard !bounds.contains(time) else { return }
      throw field.mismatch(
        expected: "a duration from \(Units.text(bounds.lowerBound)) to \(Units.text(bounds.upperBound))")
    }
  }
}

extension Format<Range<Nanoseconds>> {
  /// A range such as `150ms..300ms` whose lower bound is above 0.
  package static let range = Format(
    read: { field throws(ScenarioError) in
      let (low, high) = try field.durationRange()
      guard low > .zero else { throw field.mismatch(expected: "a range that begins above 0") }
      return low..<high
    },
    write: { .plain("\(Units.text($0.lowerBound))..\(Units.text($0.upperBound))") },
    schema: ScenarioSchema.reference("range"))
}

extension Format<Distribution> {
  package static let distribution = Format(
    read: { field throws(ScenarioError) in try field.distribution() }, write: Tree.distribution,
    schema: ScenarioSchema.reference("distribution"))
}

extension Format<Ratio> {
  package static let percentage = Format(
    read: { field throws(ScenarioError) in try field.percentage() }, write: { .plain(Units.text($0)) },
    schema: ScenarioSchema.reference("percentage"))
}

extension Format<Bool> {
  package static let flag = Format(
    read: { field throws(ScenarioError) in try field.flag() }, write: { .plain("\($0)") },
    schema: ["type": "boolean"])
}

extension Format where Value: CaseIterable & RawRepresentable<String> & Sendable {
  package static var word: Format {
    Format(
      read: { field throws(ScenarioError) in try field.word(Value.self) }, write: { .plain($0.rawValue) },
      schema: ["enum": .words(Value.allCases.map(\.rawValue))])
  }
}

extension Format {
  /// A non-empty list of keywords.
  ///
  /// - Parameter what: the plural noun that follows "expected a list of" in error messages.
  package static func words<Word: CaseIterable & RawRepresentable<String> & Sendable>(_ what: String) -> Format
  where Value == [Word] {
    Format(
      read: { field throws(ScenarioError) in
        let words = try field.list("a list of \(what)").map { each throws(ScenarioError) in try each.word(Word.self)
        }
        guard !words.isEmpty else { throw field.mismatch(expected: "a list of \(what)") }
        return words
      },
      write: { Tree.list($0.map { .plain($0.rawValue) }) },
      schema: ["type": "array", "items": Format<Word>.word.schema])
  }
}

extension Format where Value: Equatable & Sendable {
  /// A keyword that selects one of several values.
  package static func word(_ words: KeyValuePairs<String, Value>) -> Format {
    let pairs = words.map { (word: $0.key, value: $0.value) }
    return Format(
      read: { field throws(ScenarioError) in
        let word = try field.word(of: pairs.map(\.word))
        guard let pair = pairs.first(where: { $0.word == word }) else { throw field.mismatch(expected: "a word") }
        return pair.value
      },
      write: { value in .plain(pairs.first { $0.value == value }?.word ?? "") },
      schema: ["enum": .words(pairs.map(\.word))])
  }
}

extension Format {
  /// Creates the format of a string that `parse` converts, or rejects by returning nil.
  package init(
    expected: String, parse: @escaping @Sendable (String) -> Value?, write: @escaping @Sendable (Value) -> Tree,
    schema: @autoclosure @escaping @Sendable () -> SchemaValue = ["type": "string"]
  ) {
    self.init(
      read: { field throws(ScenarioError) in try field.parsed(expected, parse) }, write: write, schema: schema())
  }

  /// Returns the format of one string in this format, or of a non-empty list of them.
  package func oneOrMore(_ expected: String) -> Format<[Value]> {
    Format<[Value]>(
      read: { field throws(ScenarioError) in try field.oneOrMore(expected).map(self.read) },
      write: { Tree.list($0.map(self.write)) }, schema: ["type": ["string", "array"], "items": schema])
  }

  /// Returns the format of a map from arbitrary keys to values in this format.
  package func keyed(_ expected: String) -> Format<[String: Value]> {
    Format<[String: Value]>(
      read: { field throws(ScenarioError) in
        guard let entries = field.entries else { throw field.mismatch(expected: expected) }
        var values: [String: Value] = [:]
        for (key, entry) in entries { values[key] = try self.read(entry) }
        return values
      },
      write: { Tree.map(sorting: $0.mapValues(self.write)) },
      schema: ["type": "object", "additionalProperties": schema])
  }

  /// Returns a format that also accepts `word`, which is parsed as nil.
  package func orNil(_ word: String) -> Format<Value?> {
    Format<Value?>(
      read: { field throws(ScenarioError) in
        if case .text(word, plain: true) = field.value.content { return nil }
        return try self.read(field)
      },
      write: { $0.map(self.write) ?? .plain(word) }, schema: ["anyOf": [schema, ["const": .text(word)]]])
  }
}

extension Format<[String: String]> {
  /// A map from arbitrary keys to strings.
  package static let texts = Format<String>(
    read: Format<String>.text.read, write: Tree.string, schema: ["type": ["string", "number", "boolean"]]
  ).keyed("a map such as {LOG_LEVEL: debug}")
}

extension Format<String> {
  package static let text = Format(
    read: { field throws(ScenarioError) in try field.text("a string") }, write: Tree.string,
    schema: ["type": "string"])
}

extension Format<[String]> {
  /// A single string or a possibly empty list of strings.
  ///
  /// - Parameter read: parses and validates one element.
  package static func list(
    _ expected: String,
    _ read: @escaping @Sendable (Field) throws(ScenarioError) -> String = Format<String>.text.read
  ) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        if case .list(let elements) = field.value.content, elements.isEmpty { return [] }
        return try field.oneOrMore(expected).map(read)
      },
      write: { Tree.list($0.map(Tree.string)) },
      schema: ["type": ["string", "array"], "items": ["type": "string"]])
  }
}
