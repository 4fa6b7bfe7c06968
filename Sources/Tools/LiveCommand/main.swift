import Foundation

#if Live
await LiveTool.start()
#else
FileHandle.standardError.write(
  Data("error: this program was built without the Live trait; build it with --traits Live\n".utf8))
exit(69)
#endif
