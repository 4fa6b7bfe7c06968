import CFaultlineClients
import FaultlineLanguage
import FaultlineWorkloads

/// The clients that ship with Faultline. Their sources are in the `Clients` directory.
enum BuiltInClient: String, CaseIterable, Sendable {
  case etcd, http, mariadb, mongodb, mysql, nats, postgres, redis, zookeeper

  /// The source of the Python module shared by the built-in clients, which custom clients can also import.
  static let library = String(cString: faultline_client_library)

  var source: String {
    let text: UnsafePointer<CChar> =
      switch self {
      case .etcd: faultline_client_etcd
      case .http: faultline_client_http
      case .mariadb, .mysql, .postgres: faultline_client_sql
      case .mongodb: faultline_client_mongodb
      case .nats: faultline_client_nats
      case .redis: faultline_client_redis
      case .zookeeper: faultline_client_zookeeper
      }
    return String(cString: text)
  }

  var requirement: String {
    switch self {
    case .etcd, .http, .nats: "Python 3"
    case .mariadb, .mysql: "Python 3 with PyMySQL (python3-pymysql)"
    case .mongodb: "Python 3 with PyMongo (python3-pymongo)"
    case .postgres: "Python 3 with psycopg2 (python3-psycopg2)"
    case .redis: "Python 3 with redis-py (python3-redis)"
    case .zookeeper: "Python 3 with Kazoo (python3-kazoo)"
    }
  }

  /// The names of the options that the client supports.
  var options: [String] {
    switch self {
    case .etcd: ["port", "lease", "reads", "user", "password"]
    case .http: ["port", "path"]
    case .mariadb, .mysql, .postgres: ["port", "user", "password", "database", "isolation", "rollback_every"]
    case .mongodb: ["port", "read_concern", "write_concern"]
    case .nats: ["port", "replicas"]
    case .redis: ["port", "lease", "user", "password"]
    case .zookeeper: ["port", "lease", "reads"]
    }
  }

  /// Validates the value of a client option.
  func check(_ option: String, _ field: Field) throws(ScenarioError) {
    // Options are strings, and generated scenarios quote them.
    func checkNumber(upTo maximum: Int) throws(ScenarioError) {
      let expected = "a whole number from 1 to \(maximum)"
      guard let number = Int(try field.text(expected)), (1...maximum).contains(number) else {
        throw field.mismatch(expected: expected)
      }
    }
    switch option {
    case "port": try checkNumber(upTo: 65_535)
    case "replicas", "rollback_every": try checkNumber(upTo: 1_000_000)
    case "lease" where self == .etcd: try checkNumber(upTo: 1_000_000)
    case "lease":
      let expected = "a number of seconds above 0"
      guard let seconds = Double(try field.text(expected)), seconds > 0, seconds.isFinite else {
        throw field.mismatch(expected: expected)
      }
    case "reads": _ = try field.word(of: ["local", "linearizable"])
    case "read_concern": _ = try field.word(of: ["local", "available", "majority", "linearizable", "snapshot"])
    case "isolation":
      let levels = ["read uncommitted", "read committed", "repeatable read", "serializable"]
      let level = try field.text(alternatives(levels)).lowercased().map { "-_".contains($0) ? " " : $0 }
      guard levels.contains(String(level)) else { throw field.mismatch(expected: alternatives(levels)) }
    default: break
    }
  }

  /// Whether the client supports all of the workload's functions.
  func canRun(_ workload: any Workload) -> Bool {
    switch workload {
    case is Watch: self == .etcd
    case is Lock: [.etcd, .redis, .zookeeper].contains(self)
    case is RandomTransactions, is LongFork, is Bank: self != .http && self != .nats
    case is Register where self == .http: Set(workload.functions).isSubset(of: [.get, .put, .delete])
    case is Echo, is Broadcast, is TestRuns: false
    // These clients remove an element before receiving it, so a lost response loses the element.
    case let queue as Queue where queue.isAtLeastOnce: false
    default: self != .http
    }
  }

  /// The command that starts the client. Clients that need no third-party packages run with `python3 -S`, which
  /// starts faster.
  var command: ServerCommand {
    .list(["python3"] + ([.etcd, .http, .nats].contains(self) ? ["-S"] : []) + ["client.py", rawValue])
  }
}
