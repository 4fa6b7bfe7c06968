import FaultlineCommand
import FaultlineIncludedPrograms

IncludedPrograms.add()
await FaultlineTool.main()
