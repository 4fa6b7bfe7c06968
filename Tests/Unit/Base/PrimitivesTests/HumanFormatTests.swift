import FaultlinePrimitives
import Testing

@Suite("Human-readable numbers")
struct HumanFormatTests {
  /// Replaces non-breaking spaces with ordinary ones.
  private func plain(_ text: String) -> String { String(text.map { $0 == "\u{A0}" ? " " : $0 }) }

  @Test(
    "Durations have three digits and a suitable unit",
    arguments: [
      (0, "0 ns"), (850, "850 ns"), (999, "999 ns"), (1_000, "1.00 µs"), (999_499, "999 µs"),
      (999_500, "1.00 ms"), (12_400_000, "12.4 ms"), (1_200_000_000, "1.20 s"), (59_949_999_999, "59.9 s"),
      (59_950_000_000, "1 min 00 s"), (125_000_000_000, "2 min 05 s"), (12_000_000_000_000, "3 h 20 min"),
      (90_000_000_000_000, "1 d 01 h"), (-1_500_000, "−1.50 ms"),
    ] as [(Int64, String)])
  func duration(nanoseconds: Int64, text: String) {
    #expect(plain(HumanFormat.duration(nanoseconds)) == text)
  }

  @Test("A non-breaking space separates a number from its unit")
  func noBreak() {
    #expect(HumanFormat.duration(850) == "850\u{A0}ns")
    #expect(HumanFormat.count(2, "operation") == "2\u{A0}operations")
  }

  @Test(
    "Instants are printed to the millisecond, without trailing zeros",
    arguments: [
      (0, "0 s"), (10_000_000_000, "10 s"), (12_437_000_000, "12.437 s"), (12_430_000_000, "12.43 s"),
      (5_000_000, "0.005 s"), (499_999, "0 s"), (999_999_999, "1 s"),
    ] as [(Int64, String)])
  func moment(nanoseconds: Int64, text: String) {
    #expect(plain(HumanFormat.moment(nanoseconds)) == text)
  }

  @Test("Counts are grouped by thousands, and their noun is singular or plural")
  func counts() {
    #expect(HumanFormat.count(0) == "0")
    #expect(HumanFormat.count(999) == "999")
    #expect(HumanFormat.count(1_234_567) == "1,234,567")
    #expect(HumanFormat.count(.max) == "18,446,744,073,709,551,615")
    #expect(plain(HumanFormat.count(0, "operation")) == "0 operations")
    #expect(plain(HumanFormat.count(1, "operation")) == "1 operation")
    #expect(plain(HumanFormat.count(1_000, one: "history", many: "histories")) == "1,000 histories")
  }

  @Test(
    "Rates have three digits and a suffix for their magnitude",
    arguments: [
      (0.4, "0"), (.infinity, "0"), (850.2, "850"), (999.6, "1.00 k"), (12_340, "12.3 k"),
      (1_200_000, "1.20 M"), (2.5e9, "2.50 G"),
    ] as [(Double, String)])
  func rate(value: Double, text: String) {
    #expect(plain(HumanFormat.rate(value)) == text)
  }

  @Test(
    "A percentage is printed as 0 % or 100 % only if it is exact",
    arguments: [
      (0, 10, "0 %"), (10, 10, "100 %"), (0, 0, "0 %"), (9_999, 10_000, "99.99 %"), (984, 1_000, "98.4 %"),
      (99_999, 100_000, ">99.99 %"), (1, 100_000, "<0.01 %"), (1, 200, "0.50 %"), (1, 3, "33.3 %"),
    ] as [(UInt64, UInt64, String)])
  func share(part: UInt64, whole: UInt64, text: String) {
    #expect(plain(HumanFormat.share(part, of: whole)) == text)
  }

  @Test(
    "Values are rounded, not truncated",
    arguments: [
      (97.39963, "%", "97.4 %"), (1.16667, "1", "1.17"), (0.5383, "%", "0.54 %"), (99.96, "%", "99.96 %"),
      (99.9899, "%", "99.99 %"), (-1.257, "1", "−1.26"),
    ] as [(Double, String, String)])
  func rounded(value: Double, unit: String, text: String) {
    #expect(plain(HumanFormat.figure(value, unit: unit)) == text)
  }

  @Test(
    "A value that violates a bound is printed with enough digits to differ from it",
    arguments: [
      (98.96, 99, "%", "98.96 %"), (98.9996, 99, "%", "98.9996 %"), (99, 99, "%", "99.0 %"),
      (95, 99, "%", "95.0 %"),
      (3_000_400_000, 3_000_000_000, "ns", "3.0004 s"), (2_100_000, 1_000_000, "ns", "2.10 ms"), (3, 2, "1", "3"),
    ] as [(Double, Double, String, String)])
  func nearBound(value: Double, bound: Double, unit: String, text: String) {
    #expect(plain(HumanFormat.figure(value, unit: unit, besides: bound)) == text)
  }

  @Test("Values are formatted according to their unit")
  func figures() {
    #expect(plain(HumanFormat.figure(12_400_000, unit: "ns")) == "12.4 ms")
    #expect(plain(HumanFormat.figure(98.4, unit: "%")) == "98.4 %")
    #expect(HumanFormat.figure(1_234, unit: "1") == "1,234")
    #expect(plain(HumanFormat.figure(1.257, unit: "MB")) == "1.26 MB")
    #expect(plain(HumanFormat.figure(-1.5, unit: "MB")) == "−1.50 MB")
    #expect(HumanFormat.figure(.nan, unit: "ns") == "–")
  }
}
