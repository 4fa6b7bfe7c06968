import FaultlineRuntime
import Testing

@Suite("The names of calls")
struct RequestTextTests {
  @Test(
    "A call is named by its first words, without IDs and lengths",
    arguments: [
      ("POST /orders/1234 HTTP/1.1\r\nHost: api\r\n\r\n", "POST orders"),
      ("*3\r\n$5\r\nLPUSH\r\n$4\r\njobs\r\n$2\r\n17\r\n", "LPUSH jobs"),
      ("Q\0\0\0MINSERT INTO orders VALUES (1)\0", "INSERT INTO orders"),
      ("GET /users/0b5e1c9a-77aa-4f11 HTTP/1.1\r\n", "GET users"), ("\u{17}\u{3}\u{3}\0\u{1}random", ""), ("", ""),
      ("\u{16}\u{3}\u{1}\0\u{1}hello", ""),
    ])
  func names(request: String, name: String) { #expect(RequestText.name(of: Array(request.utf8)) == name) }

  @Test("Words that vary from request to request are data")
  func variants() {
    let requests = ["ann", "bob", "eve", "joe", "max"].map { "GET users \($0)" } + ["GET health"]
    #expect(Set(RequestText.labels(of: requests).values) == ["GET users", "GET health"])
  }
}
