import FaultlineCommand
import Rumors

await FaultlineTool.main(fast: [Rumors.self])
