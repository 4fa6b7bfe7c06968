import FaultlineProcesses
import FaultlineSystem

extension ServerSettings: InputDeclaring {
  package var declaredInputs: [DeclaredInputs] {
    // `obstacle` reports a machine that cannot be made.
    Set(allPrograms.compactMap { try? machine(for: $0) }).map { machine in
      var inputs = DeclaredInputs()
      if let container = machine.container { inputs.add(container) }
      let templates = templateDirectory ?? machine.container.map { _ in TestTemplate.usualDirectory }
      // The digest of an image covers the templates in it.
      if let path = templates.flatMap(machine.origin), path != machine.container?.image?.record {
        inputs.trees.insert(path)
        if let target = resolvedPath(path), target.isWithin(directory) { inputs.trees.insert(target) }
      }
      return inputs
    }
  }
}
