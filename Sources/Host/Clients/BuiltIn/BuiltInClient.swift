import CFaultlineClients
import FaultlineConfiguration
import FaultlineRuntime
import FaultlineWorkloads

/// The clients that ship with Faultline. Some run in the simulator itself. The others are Python
/// programs in `Scripts`, most of which use a real driver.
package enum BuiltInClient: String, CaseIterable, Sendable {
  case etcd, http, mariadb, mongodb, mysql, nats, postgres, redis, zookeeper

  /// A Python program, and what it needs.
  struct Script {
    fileprivate let text: UnsafePointer<CChar>
    /// The driver and its Debian package; nil if the standard library is enough.
    fileprivate let driver: String?

    var source: String { String(cString: text) }
    var requirement: String { "Python 3" + (driver.map { " with \($0)" } ?? "") }
  }

  /// The source of the Python module shared by the built-in clients, which custom clients can also import.
  static let library = String(cString: faultline_client_library)

  /// The implementation of a client that needs no process; nil if the client is a script.
  var inProcess: (any InProcessClient.Type)? {
    switch self {
    case .etcd: EtcdClient.self
    case .http: HTTPClient.self
    case .redis: RedisClient.self
    default: nil
    }
  }

  var script: Script? {
    switch self {
    case .etcd, .http, .redis: nil
    case .mariadb, .mysql: Script(text: faultline_client_sql, driver: "PyMySQL (python3-pymysql)")
    case .mongodb: Script(text: faultline_client_mongodb, driver: "PyMongo (python3-pymongo)")
    case .nats: Script(text: faultline_client_nats, driver: nil)
    case .postgres: Script(text: faultline_client_sql, driver: "psycopg2 (python3-psycopg2)")
    case .zookeeper: Script(text: faultline_client_zookeeper, driver: "Kazoo (python3-kazoo)")
    }
  }

  /// The names of the options that the client supports.
  package var options: [String] {
    switch self {
    case .etcd: ["port", "lease", "reads", "user", "password"]
    case .http: ["port", "path"]
    case .mariadb, .mysql, .postgres: ["port", "user", "password", "database", "isolation", "rollback_every"]
    case .mongodb: ["port", "user", "password", "read_concern", "write_concern"]
    case .nats: ["port", "user", "password", "replicas"]
    case .redis: ["port", "lease", "user", "password", "sentinel", "sentinel_user", "sentinel_password"]
    case .zookeeper: ["port", "lease", "reads", "user", "password"]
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
    case "path":
      let expected = "a URL path such as /keys/"
      let path = try field.text(expected)
      guard path.hasPrefix("/"), !path.contains(where: \.isWhitespace) else {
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
  package func canRun(_ workload: any Workload) -> Bool {
    switch workload {
    case is Watch: self == .etcd
    case is HTTPRequests: self == .http
    case is Lock: [.etcd, .redis, .zookeeper].contains(self)
    case is RandomTransactions, is LongFork, is Bank: self != .http && self != .nats
    case is Register where self == .http: Set(workload.functions).isSubset(of: [.get, .put, .delete])
    case is Echo, is Broadcast, is TestRuns: false
    // These clients remove an element before receiving it, so a lost response loses the element.
    case let queue as Queue where queue.isAtLeastOnce: false
    default: self != .http
    }
  }

  /// The command that starts the client's script; nil if it has none. A script without a driver runs with
  /// `python3 -S`, which starts faster.
  package var command: ServerCommand? {
    script.map { .list(["python3"] + ($0.driver == nil ? ["-S"] : []) + ["client.py", rawValue]) }
  }
}
