import Foundation
import Testing

@Suite("Compose features beyond a single service", .enabled(if: ComposeProject.isSupported))
struct ComposeFeatureTests {
  @Test("Inline configs and secrets are files, and the values of their variables are not stored")
  func inlineFiles() throws {
    let project = try ComposeProject(
      """
      include: [part/compose.yaml]
      x-faultline: {duration: 1s}
      """,
      files: [
        "part/.env": "TOKEN=swordfish",
        "part/compose.yaml": """
        services:
          a: {image: ../root, command: /start, configs: [{source: start, mode: 0555}], secrets: [token]}
        configs:
          start: {content: "#!/bin/sh\\ntest $$(cat /run/secrets/token) = $TOKEN && echo say equal >/proc/1/fd/1; httpd -f"}
        secrets: {token: {environment: TOKEN}}
        """,
      ])
    let result = try project.run()
    #expect(try result.status == 0 && project.printedLines() == ["equal"], "\(result.text)")
    let files = try Tool.files(in: "\(project.directory)/results").values
    #expect(!files.contains { String(decoding: $0, as: UTF8.self).contains("swordfish") })
  }

  @Test("Volumes with one name are one volume, and a service resolves with the name of its network")
  func engineNames() throws {
    let project = try ComposeProject(
      """
      name: shop
      services:
        a: {image: ./root, volumes: ['v:/v'], command: sh -c 'echo shared >/v/f; httpd -f -p 81'}
        b: {image: ./root, volumes: ['w:/v'], command: sh /b}
      volumes: {v: , w: {name: shop_v}}
      x-faultline: {duration: 2s}
      """, files: ["root/b": "sleep 1; nc a.shop_default 81 </dev/null && echo say $(cat /v/f); httpd -f"])
    let result = try project.run()
    #expect(try result.status == 0 && project.printedLines() == ["shared"], "\(result.text)")
  }

  @Test("TCP sysctls apply to a service and its sidecar")
  func sysctls() throws {
    let project = try ComposeProject(
      """
      services:
        app: {image: ./root, command: sh -c 'httpd -f', sysctls: [net.ipv4.tcp_keepalive_time=30]}
        side: {image: ./root, command: sh /side, network_mode: 'service:app'}
      x-faultline: {duration: 1s}
      """, files: ["root/side": "echo say $(cat /proc/sys/net/ipv4/tcp_keepalive_time); httpd -f -p 81"])
    let result = try project.run()
    #expect(try result.status == 0 && project.printedLines() == ["30"], "\(result.text)")
  }

  @Test("A sidecar shares localhost, the address and the partitions of its service", arguments: ["app", "side"])
  func sidecar(isolated: String) throws {
    let project = try ComposeProject(
      """
      services:
        side: {image: ./root, command: sh /side, network_mode: 'service:app'}
        app: {image: ./root, command: sh -c 'httpd -f -p 81'}
        peer: {image: ./root, command: sh /peer}
      x-faultline: {duration: 6s, faults: [{at: 2s, for: 3s, partition: {isolate: \(isolated)}}]}
      """,
      files: [
        "root/side": """
        try() { timeout 1 nc $1 $2 </dev/null && echo say $1 open || echo say $1 closed; }
        httpd -p 82; sleep 1; try localhost 81; try peer 83; sleep 2; try localhost 81; try peer 83; sleep 99
        """,
        "root/peer": "httpd -p 83; sleep 0.5; nc app 82 </dev/null && echo say side open; sleep 99",
      ])
    let result = try project.run()
    let expected = ["side open", "localhost open", "peer open", "localhost open", "peer closed"]
    #expect(try result.status == 0 && project.printedLines() == expected, "\(result.text)")
  }

  @Test("A mount inside another service's mount has the same files, and a symlink cannot move it out of the volume")
  func nestedMounts() throws {
    let project = try ComposeProject(
      """
      services:
        a: {image: ./root, volumes: ['./tree:/v'], command: sh /a, healthcheck: {test: test -L /v/moved}}
        b:
          image: ./root
          volumes: ['./tree/inner:/inner', './tree/file:/file:ro', './tree/moved:/moved']
          command: sh -c 'echo say $$(cat /inner/* /file) $$(ls /moved); httpd -f'
          depends_on: {a: {condition: service_healthy}}
      x-faultline: {duration: 1s}
      """,
      files: [
        "tree/inner/1": "given\n", "tree/file": "old\n",
        "root/a": "echo new >/v/inner/2; echo changed >/v/file; rmdir /v/moved; ln -s /etc /v/moved; sleep 99",
      ])
    // Root can write to these in Docker.
    try project.shell("chmod a-w tree/inner tree/file")
    defer { try? project.shell("chmod -R u+w tree") }
    let result = try project.run()
    #expect(try result.status == 0 && project.printedLines() == ["given new changed"], "\(result.text)")
  }

  @Test(
    "A failure is inconclusive only if a missing feature may explain it", .slow,
    arguments: [
      ("test -S /var/run/docker.sock", "true", 2), ("true", "false", 1), ("mkdir /lock", "true", 1),
      ("test -z \"$$(ls /bin/host)\"", "true", 0),
    ])
  func missingFeature(first: String, second: String, status: Int) throws {
    let project = try ComposeProject(
      """
      services:
        a:
          image: ./root
          volumes: ['/var/run/docker.sock:/var/run/docker.sock', '/etc:/bin/host:ro', '/sys:/sys']
          command: sh -c '\(first) && httpd -f'
        b: {image: ./root, command: sh -c '\(second) && httpd -f'}
      x-faultline: {duration: 3s, faults: [{at: 1s, for: 1s, crash: a}]}
      """, files: ["root/bin/host/file": ""])
    let result = try project.run()
    #expect(result.status == status, "\(result.text)")
    #expect(status != 2 || result.output.contains("compose.yaml:4"), "\(result.text)")
  }

  @Test(
    "A service with `build` uses an existing image, or a builder, or is rejected",
    arguments: [
      ("case \"$*\" in *inspect*shop-a) echo id;; *) exit 1;; esac", 0, "image: \"shop-a\""),
      (
        "case \"$*\" in build*'--target last --build-arg A=1 '*/app) ;; *) exit 1;; esac", 0,
        "faultline-build:shop-a"
      ),
      (
        "echo no daemon; exit 1", 65,
        "compose.yaml:2:16: services.a.build: there is no image shop-a, and docker failed"
      ),
    ])
  func build(docker: String, status: Int, words: String) throws {
    let project = try ComposeProject(
      "name: shop\nservices: {a: {build: {context: app, target: last, args: [A=1]}}}",
      files: ["tools/docker": "#!/bin/sh\n\(docker)"])
    let result = try project.faultline(
      ["validate", "compose.yaml", "--show"],
      environment: ["PATH": "\(project.directory)/tools", "FAULTLINE_BUILDER": "docker"])
    #expect(result.status == status && result.text.contains(words), "\(result.text)")
  }

  @Test("The exit code of a client's test is an expectation")
  func command() throws {
    let project = try ComposeProject(
      """
      services: {db: {image: ./root, command: sh -c 'exec httpd -f'}}
      x-faultline:
        client: {image: ./root, test: {command: 'sleep 2; nc db 80 </dev/null'}}
        workload: {type: test, clients: 1, think: 1s}
      """)
    let calm = try project.run()
    let broken = try project.run("faults=[{at: 4s, for: 5s, crash: db}]")
    #expect(calm.status == 0 && calm.output.contains("the test passed"), "\(calm.text)")
    #expect(broken.status == 1 && broken.output.contains("refused"), "\(broken.text)")
    #expect(try project.run("workload.timeout=3s", "faults=[{at: 4s, for: 5s, pause: db}]").status == 2)
  }
}
