import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSockets
import FaultlineSystem
import FaultlineWorkloads
import Testing

@Suite("Hosts without processes")
struct HostContextTests {
  private final class Progress: ClusterProgress {
    var isReady = true
    var absent: Set<Int> = []

    func servesClients(_ node: Int) -> Bool { true }
    func unlisted(for host: Int) -> Set<Int> { absent }
  }

  private let progress = Progress()
  private let hosts: [HostContext]

  init() {
    let cluster = MachineCluster(names: ["n1", "n2", "n3"], nodes: 3)
    hosts = (0..<3).map { [progress] index in
      let observer = MachineObserver(of: NodeID(UInt32(index)), WatchedTriggers(planned: []))
      return HostContext(index, of: cluster, progress, observer, secrets: Secrets(), connectsHosts: true)
    }
    for host in hosts { host.placeholders = cluster.placeholders(of: host.index) }
  }

  /// Sends a request from n1 to a server on port 80 of n2, and returns the body or the failure.
  private func call(_ line: String, _ handle: (HTTPExchange) -> Void) throws -> String {
    let server = HTTPServer(ip: SocketAddress.any, port: 80)
    defer { server.close(on: hosts[1]) }
    let call = HTTPCall(try #require(HTTPRequest(line: line)), until: .zero + .seconds(1), on: hosts[0])
    while true {
      try server.poll(on: hosts[1], handle)
      switch try call.poll(on: hosts[0]) {
      case .success(let body): return String(decoding: body, as: UTF8.self)
      case .failure(let failure): return failure.reason
      case nil: break
      }
      for host in hosts {
        host.clock = host.clock + .milliseconds(1)
        for case (.packet(let message), let receiver) in host.interface.takePackets() {
          hosts[receiver.host.index].interface.receive(message.packet)
        }
      }
    }
  }

  @Test("Lists of nodes follow the cluster")
  func placeholders() {
    #expect(hosts[0].expand("${name}: ${others|%name=%ip}") == "n1: n2=10.0.0.2,n3=10.0.0.3")
    progress.absent = [1]
    #expect(hosts[0].expand("${others|%name} ${HOME}") == "n3 ${HOME}")
  }

  @Test("A request reaches a server on another host, with its placeholders expanded")
  func request() throws {
    #expect(try call("POST http://n2/a from ${name}") { $0.respond(.ok, $0.text) } == "from n1")
  }

  @Test("A call fails with the reason")
  func failures() throws {
    #expect(try call("GET http://n2/a") { $0.respond(.unavailable, "busy") } == "n2:80/a responded with 503 busy")
    #expect(try call("GET http://n2:81/a") { _ in } == "n2:81/a refused or closed the connection")
    #expect(try call("GET http://n2/a") { _ in } == "n2:80/a did not respond in time")
  }

  @Test("A note of the simulator is logged, but never counts as a program's last line")
  func notes() throws {
    try hosts[0].log.write("from the program")
    hosts[0].log.note("from the simulator")
    #expect(hosts[0].outbox.effects.count == 2)
    #expect(hosts[0].log.output.recent.last == "from the program")
  }
}
