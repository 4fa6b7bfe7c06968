import CFaultlineCommit
import FaultlineArtifacts
import FaultlineCommand
import FaultlineIncludedPrograms

Version.commit = String(cString: faultline_commit())
IncludedPrograms.add()
await FaultlineTool.main()
