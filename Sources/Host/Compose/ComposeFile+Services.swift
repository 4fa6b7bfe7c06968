import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineSystem

extension ComposeFile {
  /// Returns the `server` section for one replica of a service.
  mutating func server(for service: Service, replica: Int, images: Field?) throws(ScenarioError) -> Tree {
    let field = service.field
    let location = field.value.location
    for (key, inner) in field.entries ?? []
    where key != "x-faultline" && nearest(to: key, among: ["x-faultline"]) != nil {
      throw inner.keyError("unknown key; did you mean 'x-faultline'?")
    }
    field.given("deploy")?.accept("mode", ifEqualTo: "replicated")
    var keys = ["depends_on": try dependencies(of: service), "ports": try publishedPorts(of: service)]
    keys["sysctls"] = try sysctls(of: service)
    try addNames(of: service, replica: replica, to: &keys)
    try shareNetwork(of: service, replica: replica, in: &keys)
    if let toxiproxy = try toxiproxy(of: service), images?.inner(service.name) == nil {
      keys["toxiproxy"] = toxiproxy
      warnings.ignoreUnconsumed(below: field, in: service.name)
      return Tree(keys, at: location)
    }
    keys["image"] = try image(of: service, images)
    keys["on_exit"] = try restartPolicy(of: service)
    for (own, key) in [
      "user": "user", "workdir": "working_dir", "hostname": "hostname", "stop_signal": "stop_signal",
    ] {
      keys[own] = field.given(key)?.value ?? keys[own]
    }
    if let words = try field.given("entrypoint")?.words(&variables) {
      keys["entrypoint"] = Tree(words, at: location)
    }
    if let words = try field.given("command")?.words(&variables), !words.isEmpty {
      keys["command"] = Tree(words, at: location)
    }
    keys["environment"] = try environment(of: service)
    keys["health"] = try health(of: service)
    if isJob(service), let check = field.given("healthcheck"), keys.removeValue(forKey: "health") != nil {
      warnings.ignore("healthcheck", check, in: service.name)
    }
    if keys["health"] == nil, try disablesHealthCheck(service) || isJob(service) {
      keys["image_health"] = Tree(location: location, content: .text("false", plain: true))
    }
    if keys["health"] == nil { keys["ready"] = Tree(["any_port_timeout": Tree("20s", at: location)], at: location) }
    let mounts = try ComposeMounts(of: service, in: &self)
    keys["volumes"] = Tree(location: location, content: .list(mounts.volumes))
    keys["tmpfs"] = Tree(mounts.temporary, at: location)
    warnings.ignoreUnconsumed(below: field, in: service.name)
    keys["unsupported"] = Tree(warnings.missingFeatures(of: service.name), at: location)
    var server = Tree(keys, at: location)
    guard let own = field.inner("x-faultline") else { return server }
    if own.inner("ready") != nil { server = server.without("ready") }
    server.merge(own.value)
    return server
  }

  private mutating func image(of service: Service, _ images: Field?) throws(ScenarioError) -> Tree {
    let own = service.field.given("image")
    let reference = try own?.text("an image")
    let other = images?.inner(service.name) ?? reference.flatMap { images?.inner($0) }
    if let other, (try? other.text("")) != ComposeBuild.request { return other.value }
    // An image that is a path is never the result of a build.
    if let build = service.field.given("build"), imagePath(of: imageSource(reference ?? "", in: "/")) == nil {
      if let image = builtImages[service.name] { return Tree(image, at: build.value.location) }
      // A grant names a service. The project could give any service the name of a granted one as its image.
      let isRequested = images?.inner(service.name).map { TrustBoundary.current.trusts($0.value.location) } ?? false
      let image = try ComposeBuild(build, of: service, project: project, isRequested: isRequested).image(in: &self)
      builtImages[service.name] = image
      return Tree(image, at: build.value.location)
    }
    guard let own else { throw service.field.error("the required key `image` is missing") }
    return own.value
  }

  private mutating func restartPolicy(of service: Service) throws(ScenarioError) -> Tree {
    let policy = service.field.given("deploy")?.given("restart_policy")
    guard let field = policy?.given("condition") ?? service.field.given("restart") else {
      return Tree(policy == nil ? "finish" : "restart", at: service.field.value.location)
    }
    let expected = "no, always, on-failure or unless-stopped"
    let parts = try field.text(expected).split(separator: ":")
    if parts.count > 1 { warnings.ignore("the restart count", field, in: service.name) }
    switch parts.first {
    case "no", "none": return Tree("finish", at: field.value.location)
    case "on-failure": return Tree("retry", at: field.value.location)
    case "always", "unless-stopped", "any": return Tree("restart", at: field.value.location)
    default: throw field.mismatch(expected: expected)
    }
  }

  private mutating func environment(of service: Service) throws(ScenarioError) -> Tree {
    let field = service.field
    var values: [String: String] = [:]
    var earlier: [String] = []
    let ownNames = Set(try field.given("environment")?.pairs().keys.map(\.self) ?? [])
    for file in field.given("env_file")?.elements ?? [] {
      let path = try paths.hostPath(file.given("path") ?? file)
      guard file.given("required")?.isFalse != true || CommandResolver.exists(path) else { continue }
      let (references, lookups) = try variables.references(inFile: path, after: earlier)
      values.merge(references) { $1 }
      earlier.append(path)
      // A run reads the file again, with only the main project's variables.
      let isIncluded = lookups.contains { scopes.main.values[$0] != variables.values[$0] }
      if isIncluded || lookups.contains(where: { ownNames.contains($0) && variables.values[$0] == nil }) {
        let source = isIncluded ? "an included project's variables" : "the service's `environment`"
        warnings.replace("the use of \(source) in an env file", file, in: service.name, by: "has no effect")
      }
    }
    for (name, value) in try field.given("environment")?.pairs() ?? [:] {
      let (key, assigned) = variables.assignment(name)
      values[key] = value.isNull ? assigned : try field.element(value).text("a string")
    }
    return Tree(
      values.mapValues { Tree($0.asScenarioString, at: field.value.location) }, at: field.value.location)
  }

  private mutating func dependencies(of service: Service) throws(ScenarioError) -> Tree {
    let words = [
      "service_started": "started", "service_healthy": "ready", "service_completed_successfully": "finished",
    ]
    let field =
      service.field.given("depends_on") ?? service.field.element(Tree([:], at: service.field.value.location))
    var awaited = try field.pairs()
    for link in try service.field.given("links")?.texts() ?? [] {
      awaited.merge([String(link.prefix { $0 != ":" }): Tree([:], at: field.value.location)]) { own, _ in own }
    }
    if let owner = try sharedService(of: service), awaited[owner.name] == nil {
      awaited[owner.name] = Tree([:], at: field.value.location)
    }
    var conditions: [String: Tree] = [:]
    for (name, value) in awaited.sorted(by: { $0.key < $1.key }) {
      let terms = field.inner(name) ?? field.element(value)
      guard let other = services.first(where: { $0.name == name }) else {
        throw terms.error(
          "there is no service \(quoted(name))" + suggestion(for: name, among: services.map(\.name)))
      }
      if terms.given("required")?.isFalse != true, other.nodes.isEmpty {
        warnings.replace(
          "depends_on.\(name)", terms, in: service.name, by: "has no effect, because \(name) does not start")
      }
      let condition = try terms.given("condition")?.word(of: words.keys.sorted())
      for node in other.nodes { conditions[node] = Tree(words[condition ?? ""] ?? "started", at: value.location) }
    }
    return Tree(conditions, at: field.value.location)
  }

  private func disablesHealthCheck(_ service: Service) throws(ScenarioError) -> Bool {
    guard let check = service.field.given("healthcheck") else { return false }
    let kind = try check.given("test")?.texts().first.map(variables.revealed)
    return check.given("disable")?.isFalse == false || kind == "NONE"
  }

  /// Translates the health check of a Compose service. The translated check runs more often than the Compose file
  /// specifies, so that even a short run can observe the service recovering.
  private mutating func health(of service: Service) throws(ScenarioError) -> Tree? {
    guard let check = service.field.given("healthcheck"), try !disablesHealthCheck(service) else { return nil }
    guard let test = check.given("test") else { return nil }
    var words = try test.texts()
    if case .text = test.value.content { words.insert("CMD-SHELL", at: 0) }
    switch (words.first.map(variables.revealed), words.dropFirst().map(\.asScenarioString)) {
    case ("CMD", let rest): words = rest
    case ("CMD-SHELL", let rest): words = ["/bin/sh", "-c"] + rest
    default: throw test.mismatch(expected: "a string, or a list that begins with CMD, CMD-SHELL or NONE")
    }
    var keys = ["command": Tree(words, at: test.value.location)]
    if let timeout = check.given("timeout") {
      let time = (try? timeout.positiveDuration()) ?? .seconds(60)
      if time <= .seconds(5) {
        keys["timeout"] = timeout.value
      } else {
        warnings.ignore("healthcheck.timeout above 5s", timeout, in: service.name)
      }
    }
    return Tree(keys, at: test.value.location)
  }

  private mutating func addNames(of service: Service, replica: Int, to keys: inout [String: Tree])
    throws(ScenarioError)
  {
    let container = "\(project)-\(service.name)-\(replica)".replacing(/[^A-Za-z0-9_.-]/, with: "").prefix(64)
    var aliases = try [service.name] + (service.field.given("container_name")?.texts() ?? [String(container)])
    let networks = service.field.given("networks")
    for (_, network) in networks?.entries ?? [] {
      aliases += try network.given("aliases")?.texts() ?? []
      keys["address"] = keys["address"] ?? network.given("ipv4_address")?.value
    }
    // Docker also resolves each name with the name of a network as its domain.
    let joined = try networks.map { field throws(ScenarioError) in Array(try field.pairs().keys) } ?? ["default"]
    let qualified = joined.flatMap { key in aliases.map { "\($0).\(engineName(of: key, in: "networks"))" } }
    aliases += qualified.filter { $0.wholeMatch(of: /[A-Za-z0-9_.-]{1,64}/) != nil }
    for other in services {
      let links = try other.field.given("links")?.texts() ?? []
      aliases += links.filter { $0.hasPrefix(service.name + ":") }.map {
        String($0.dropFirst(service.name.count + 1))
      }
    }
    keys["aliases"] = Tree(Set(aliases).subtracting(service.nodes).sorted(), at: service.field.value.location)
  }
}

/// Accessors for Compose values, most of which have several syntactic forms.
extension Field {
  var isFalse: Bool { ["false", "no", "off"].contains(try? text("").lowercased()) }

  func texts() throws(ScenarioError) -> [String] { try elements.map(Format<String>.text.read) }

  /// Parses a map, or a list of `name=value` and `name` entries.
  func pairs() throws(ScenarioError) -> [String: Tree] {
    if let entries { return Dictionary(entries.map { ($0.key, TypedScalar.printed($0.field.value)) }) { $1 } }
    var pairs: [String: Tree] = [:]
    for element in try value.isNull ? [] : list("a map or a list") {
      let text = try element.text("NAME=value")
      let name = String(text.prefix { $0 != "=" })
      let content = Tree.Content.text(String(text.dropFirst(name.count + 1)), plain: name == text)
      pairs[name] = Tree(location: element.value.location, content: content)
    }
    return pairs
  }

  /// Returns the arguments of a command. A string is split by shell quoting rules, without running a shell.
  func words(_ variables: inout ComposeVariables) throws(ScenarioError) -> [String] {
    guard case .text(let text, _) = value.content else { return try texts().map(\.asScenarioString) }
    var words: [String] = []
    var word: String?
    var quote: Character?
    var rest = variables.exposingSeparators(in: text)[...]
    while let character = rest.popFirst() {
      switch character {
      case quote: quote = nil
      case "\\" where quote != "'": word = (word ?? "") + (rest.popFirst().map(String.init) ?? "")
      case "'" where quote == nil, "\"" where quote == nil:
        quote = character
        word = word ?? ""
      case _ where quote == nil && character.isWhitespace: words += exchange(&word, with: nil).map { [$0] } ?? []
      default: word = (word ?? "") + String(character)
      }
    }
    guard quote == nil else { throw mismatch(expected: "a command with balanced quotes") }
    return (words + (word.map { [$0] } ?? [])).map(\.asScenarioString)
  }
}
