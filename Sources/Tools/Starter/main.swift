import FaultlineCommandCore
import FaultlineRaftKVProgram
import FaultlineScenarioLanguage

_ = Catalog.add(RaftSettings.self)
await StarterCommand.start()
