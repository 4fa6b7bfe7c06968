import FaultlineProcesses
import FaultlineSystem

extension ServerSettings: InputDeclaring {
  package var declaredInputs: [DeclaredInputs] {
    // Machines that cannot be created are reported before the run starts.
    Set(allPrograms.compactMap { try? machine(for: $0) }).map { machine in
      var inputs = DeclaredInputs()
      if let container = machine.container { inputs.add(container) }
      let templates = templateDirectory ?? machine.container.map { _ in TestTemplate.defaultDirectory }
      // The digest of an image covers the templates in it.
      if let path = templates.flatMap(machine.origin), path != machine.container?.image?.record {
        inputs.trees.insert(path)
        if let target = resolvedPath(path), target.isWithin(directory) { inputs.trees.insert(target) }
      }
      return inputs
    }
  }
}
