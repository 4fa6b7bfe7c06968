import Experiments

FreedMemory.keepForNextRun()
Options.main()
