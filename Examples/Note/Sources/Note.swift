import FaultlineReplication

public struct Note: Document {
  public var title = LWWRegister<String>()
  public var body = Text()
  public var readers = RemoveWinsSet<String>()
  public var due = ReviewedRegister<String>()

  public static let fields: [DocumentField<Note>] = [
    .init("title", \.title), .init("body", \.body), .init("readers", \.readers), .init("due", \.due),
  ]

  public init() {}
}
